/// The replicated tables and indexes of feature level 13, and the statements that create them.
extension Table {
    static let ofLevel13: [Table] = [historyLimit]

    static let level13Definitions: [String] = [historyLimitDefinition]
}
