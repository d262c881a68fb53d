/// The replicated tables and indexes of feature level 13, and the statements that create them.
extension Table {
    static let ofLevel13: [Table] = []

    static let level13Definitions: [String] = []
}
