/// The replicated tables of feature level 10, and the statements that create them.
extension Table {
    static let ofLevel10 = ofRecords + [capacity]

    static let level10Definitions = recordDefinitions + [capacityDefinition]
}
