/// The replicated tables of feature level 6, and the statements that create them.
///
/// The migration moves no rows. A vector in the `vectors` table stays there and counts as the first passage of its
/// memory.
extension Table {
    /// The vectors of one model for one memory: `count` of them, of 16-bit floats, one after the other.
    static let passages = Table(
        30, "passages", key: ["row", "model"], ["changed_index", "count", "vectors"],
        move: .converted, export: .omitted, erase: .vectors)
    /// At most one row: the fields of `ModelState` other than `nodes` and `external`.
    static let modelChoice = Table(
        31, "model_choice", key: ["one"], ["current", "next", "dropped_index"],
        move: .stays, export: .omitted, erase: .nothing)
    /// The models that each node reported. Both lists are JSON arrays of model tags.
    static let nodeModels = Table(
        32, "node_models", key: ["node"], ["files", "loaded"], move: .stays, export: .omitted, erase: .nothing)

    static let ofModels = [passages, modelChoice, nodeModels]

    static let modelDefinitions = [
        """
        CREATE TABLE passages (
            row INTEGER NOT NULL, model TEXT NOT NULL, changed_index INTEGER NOT NULL, count INTEGER NOT NULL,
            vectors BLOB NOT NULL, PRIMARY KEY (row, model))
        """,
        // At startup, this index shows which rows changed without reading the vectors.
        "CREATE INDEX passages_model ON passages (model, row, changed_index)",
        """
        CREATE TABLE model_choice (
            one INTEGER PRIMARY KEY CHECK (one = 1), current TEXT, next TEXT, dropped_index INTEGER NOT NULL)
        """,
        "CREATE TABLE node_models (node INTEGER PRIMARY KEY, files TEXT NOT NULL, loaded TEXT NOT NULL)",
    ]
}

extension ApplyContext {
    func writeModelChoice() throws(StoreError) {
        let dropped = Value.integer(Int64(bitPattern: models.droppedIndex))
        try put(.modelChoice, [.integer(1), .optional(models.current), .optional(models.next), dropped])
        for model in models.external where !models.isChosen(model.tag) {
            try remove(.externalModels, key: [.text(model.tag)])
        }
        models.external = models.external.filter { models.isChosen($0.tag) }
    }
}
