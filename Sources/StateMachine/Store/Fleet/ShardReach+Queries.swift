// The namespaces that each kind of query can see.

extension ShardReach {
    /// What an agent sees from a project.
    public init(project: String, shared: [String]? = nil) {
        self.init(ranges: NamespaceRange.visible(fromProject: project, shared: shared))
    }

    public init(_ selection: RecordSelection) {
        self.init(
            selection.space.path.isEmpty && selection.isPrefix ? nil : selection.space.namespace,
            orBelow: selection.isPrefix)
    }

    public init(_ query: RecallQuery) { self.init(ranges: RowFilter.ranges(of: query)) }

    public init(_ query: SpaceQuery) { self.init(RecordSelection(query.fixedPrefix, isPrefix: true)) }
}
