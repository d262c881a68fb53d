/// Which embedding model the cluster uses, which one it is changing to, and what each node says that it has.
///
/// Models are named by their tags. The store never looks into a model, so a node without any keeps this state too.
public struct ModelStanding: Hashable, Sendable {
    /// What one node last said of itself.
    public struct Node: Hashable, Sendable {
        /// The models that it could load.
        public var files: [String]
        /// The models that it can answer with now.
        public var loaded: [String]
        public init(files: [String] = [], loaded: [String] = []) {
            self.files = files
            self.loaded = loaded
        }
    }

    /// The model that recall goes by; nil while each node goes by its own setting.
    public var current: String?
    /// The model whose vectors are being made, to take the place of `current`.
    public var next: String?
    /// By node id. A node that has no model is missing, and one that was removed may still be here.
    public var nodes: [UInt64: Node] = [:]
    /// The last entry that took vectors from memories whose texts stayed.
    var droppedIndex: UInt64 = 0

    public init() {}

    /// Those of the members that do not have the files of a model, as far as they have said.
    public func lacking(_ model: String, among members: [UInt64]) -> [UInt64] {
        members.filter { nodes[$0]?.files.contains(model) != true }.sorted()
    }

    func isChosen(_ model: String) -> Bool { [current, next].contains { $0?.hasSameBytes(as: model) == true } }

    /// Once the cluster has a model, a former leader's late vectors of another one would only have to be dropped again.
    func takesVectors(of model: String) -> Bool { current == nil || isChosen(model) }
}

extension ModelStanding {
    init(_ database: Database) throws(StoreError) {
        self.init()
        guard database.hasModelTables else { return }
        let choice = try database.statement("SELECT current, next, dropped_index FROM model_choice")
        defer { choice.reset() }
        if try choice.step() {
            (current, next) = (choice.optionalText(0), choice.optionalText(1))
            droppedIndex = UInt64(bitPattern: choice.int64(2))
        }
        let told = try database.statement("SELECT node, files, loaded FROM node_models")
        defer { told.reset() }
        while try told.step() {
            nodes[UInt64(bitPattern: told.int64(0))] = Node(
                files: TagsText.decode(told.text(1)), loaded: TagsText.decode(told.text(2)))
        }
    }
}
