/// A row that was written to a namespace, or that left it.
struct TitleChange {
    struct Text {
        var id: String
        var title: String
        var content: String
        var tags: String
        /// The number of the row's `RowScope`.
        var scope: UInt8
    }

    var row: Int64
    var namespace: String
    /// Nil if the row left the namespace.
    var text: Text?
}
