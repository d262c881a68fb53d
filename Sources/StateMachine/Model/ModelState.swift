/// The replicated state of embedding models: the current model, the model being switched to, and the models that each
/// node has.
///
/// Models are identified by their tags. The store never loads a model, so a node without any model keeps this state
/// too.
public struct ModelState: Hashable, Sendable {
    /// The models that one node last reported.
    public struct Node: Hashable, Sendable {
        /// The models whose files the node has, or whose endpoints have answered it.
        public var files: [String]
        /// The models that the node has loaded and can embed with.
        public var loaded: [String]
        public init(files: [String] = [], loaded: [String] = []) {
            self.files = files
            self.loaded = loaded
        }
    }

    /// The model that recall uses, or nil while each node uses its own configuration.
    public var current: String?
    /// The model that will replace `current` once its vectors have been computed.
    public var next: String?
    /// The definitions of those of the two that are external, in the order of their tags.
    public var external: [ExternalModel] = []
    /// Reports by node id. A node without models has no entry, and a removed node may still have one.
    public var nodes: [UInt64: Node] = [:]
    /// The log index of the last entry that dropped vectors of memories whose text did not change.
    package var droppedIndex: UInt64 = 0

    public init() {}

    /// Returns the definition of a chosen model, or nil if it is not external.
    public func external(_ tag: String) -> ExternalModel? { external.first { $0.tag == tag } }

    /// Returns the members that have not reported having the model's files.
    public func nodesMissing(_ model: String, among members: [UInt64]) -> [UInt64] {
        members.filter { nodes[$0]?.files.contains(model) != true }.sorted()
    }

    func isChosen(_ model: String) -> Bool { [current, next].contains { $0?.hasSameBytes(as: model) == true } }

    /// Whether vectors of this model are stored. Once the cluster has chosen a model, late vectors of another model
    /// from a previous leader are ignored, because they would only be dropped again.
    func acceptsVectors(of model: String) -> Bool { current == nil || isChosen(model) }
}

extension ModelState {
    package init(_ database: Database) throws(StoreError) {
        self.init()
        guard database.has(.embeddingModels) else { return }
        external = try ExternalModel.all(in: database)
        let choice = try database.statement("SELECT current, next, dropped_index FROM model_choice")
        defer { choice.reset() }
        if try choice.step() {
            current = choice.optionalText(0)
            next = choice.optionalText(1)
            droppedIndex = UInt64(bitPattern: choice.int64(2))
        }
        let reports = try database.statement("SELECT node, files, loaded FROM node_models")
        defer { reports.reset() }
        while try reports.step() {
            nodes[UInt64(bitPattern: reports.int64(0))] = Node(
                files: TagsText.decode(reports.text(1)), loaded: TagsText.decode(reports.text(2)))
        }
    }
}

/// Identifies an embedding model. Only vectors of the same model can be compared.
public struct VectorModel: Hashable, Sendable {
    /// The model identifier that is stored with each vector.
    public var tag: String
    /// The number of components in a vector.
    public var dimension: Int
    public init(tag: String, dimension: Int) {
        self.tag = tag
        self.dimension = dimension
    }
}
