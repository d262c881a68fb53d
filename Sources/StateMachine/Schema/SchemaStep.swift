/// The feature levels that change the store, in order. The raw value is the schema version that a level introduces.
/// The word index can be completed at any level from 3 on, and adds one to the version.
///
/// Migration, `Meta.featureLevel`, table digests and moves all read this list. Released versions, statements and their
/// order must never change, because a replayed log must reach the same digests.
package enum SchemaStep: Int64, CaseIterable, Sendable {
    case initial = 2
    case baseline = 3
    case changeStream = 4
    case policyEnforcement = 6
    case accessKeys = 8
    case embeddingModels = 10
    case mergeAndAuthFixes = 12
    case history = 14
    case records = 16
    case externalVectors = 18
    case fleet = 20
    case historyFixes = 22
    case facts = 24
    case mergeFixes = 26
    case portableJSON = 28
    case removals = 30
    case trustedTime = 32

    /// The feature level, the tables that it adds, and the statements that create them.
    var definition: (level: UInt16, tables: [Table], statements: [String]) {
        switch self {
        case .initial: (FeatureLevel.initial, Table.ofNewStore, BaselineSchema.initialDefinitions)
        case .baseline: (FeatureLevel.baseline, Table.ofBaseline, BaselineSchema.stepDefinitions)
        case .changeStream: (FeatureLevel.changeStream, Table.ofChanges, Table.changeDefinitions)
        case .policyEnforcement: (FeatureLevel.policyEnforcement, Table.ofLevel4, Table.level4Definitions)
        case .accessKeys: (FeatureLevel.accessKeys, Table.ofKeys, Table.keyDefinitions)
        case .embeddingModels: (FeatureLevel.embeddingModels, Table.ofModels, Table.modelDefinitions)
        case .mergeAndAuthFixes: (FeatureLevel.mergeAndAuthFixes, Table.ofLevel8, Table.level8Definitions)
        case .history: (FeatureLevel.history, Table.ofLevel9, Table.level9Definitions)
        case .records: (FeatureLevel.records, Table.ofLevel10, Table.level10Definitions)
        case .externalVectors: (FeatureLevel.externalVectors, Table.ofLevel11, Table.level11Definitions)
        case .fleet: (FeatureLevel.fleet, Table.ofLevel12, Table.level12Definitions)
        case .historyFixes: (FeatureLevel.historyFixes, Table.ofLevel13, Table.level13Definitions)
        case .facts: (FeatureLevel.facts, [.accesses], [AccessCounts.definition])
        case .mergeFixes: (FeatureLevel.mergeFixes, [.deletedTexts], Table.deletedTextDefinitions)
        case .portableJSON: (FeatureLevel.portableJSON, [], [])
        case .removals:
            (
                FeatureLevel.removals, [.trimmedRemovals, .legacyPeer],
                [TrimmedRemovals.definition, Table.legacyPeerDefinition]
            )
        case .trustedTime:
            (FeatureLevel.trustedTime, [], ApplyContext.factIndexes + [Change.agentIndex, Change.finalRemovalIndex])
        }
    }
}

extension Meta {
    /// Whether the apply rules of a feature level are in force. Earlier log entries must still replay to the same rows.
    package func has(_ step: SchemaStep) -> Bool { schemaVersion >= step.rawValue }

    /// The highest feature level whose commands can be applied with this schema.
    package var featureLevel: UInt16 { Self.levels.last { has($0.step) }?.level ?? FeatureLevel.initial }

    /// Cached, because apply reads the level for every log entry, and `definition` allocates its statements.
    private static let levels = SchemaStep.allCases.map { (step: $0, level: $0.definition.level) }
}

extension Database {
    /// Whether the tables of a feature level exist.
    package func has(_ step: SchemaStep) -> Bool { schemaVersion >= step.rawValue }

    /// The replicated tables that exist.
    package var tables: [Table] { SchemaStep.allCases.filter(has).flatMap(\.definition.tables) }
}
