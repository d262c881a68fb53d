/// A row that was written to a namespace, or that left it.
package struct TitleChange {
    package struct Text {
        package var id: String
        package var title: String
        package var content: String
        package var tags: String
        /// The number of the row's `RowScope`.
        package var scope: UInt8

        package init(id: String, title: String, content: String, tags: String, scope: UInt8) {
            self.id = id
            self.title = title
            self.content = content
            self.tags = tags
            self.scope = scope
        }
    }

    package var row: Int64
    package var namespace: String
    /// Nil if the row left the namespace.
    package var text: Text?

    package init(row: Int64, namespace: String, text: Text? = nil) {
        self.row = row
        self.namespace = namespace
        self.text = text
    }
}
