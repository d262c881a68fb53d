/// Changes the policy or the regions of a subtree, or both. The outcome counts the rules that there were for it.
public struct SubtreeRuleCommand: CommandDefinition {
    static let number: UInt8 = 170
    static let featureLevel = FeatureLevel.fleet

    /// The subtree and its new values.
    public var rule: SubtreeRule
    /// Whether the present value stays, instead of the one in `rule`.
    public var keepsPolicy = false
    public var keepsRegions = false
    /// The version of the fleet's map whose shards the proposer found within the regions, or 0 outside a fleet.
    public var mapVersion: UInt64 = 0

    public init(_ rule: SubtreeRule) { self.rule = rule }

    package func write(to writer: inout ByteWriter) {
        rule.write(to: &writer)
        writer.byte(keepsPolicy ? 1 : 0)
        writer.byte(keepsRegions ? 1 : 0)
        writer.varint(mapVersion)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        rule = try SubtreeRule(from: &reader)
        keepsPolicy = try reader.bool("keeps policy")
        keepsRegions = try reader.bool("keeps regions")
        mapVersion = try reader.varint("map version")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard context.mayManageKeys else { return .refused(.notAdmitted, detail: "") }
        if let fleet = context.fleet {
            guard fleet.isRoot else { return .refused(.elsewhere, detail: fleet.map.root) }
            let isMoving = try context.database.move(nil)?.state == .running
            if !keepsRegions, !rule.regions.isEmpty, isMoving || fleet.map.version != mapVersion {
                return .refused(.fleetConflict, detail: "a subtree is moving; set regions when that move has ended")
            }
        }
        let old = context.subtreeRules[rule.prefix]
        var new = rule
        if keepsPolicy {
            new.policy = old.policy
            new.author = old.author
        }
        if keepsRegions { new.regions = old.regions }
        if old.isEmpty {
            guard !new.isEmpty else { return .counted(0) }
            guard context.subtreeRules.count < SubtreeRule.countMax else {
                return .refused(
                    .fleetConflict, detail: "there are at most \(SubtreeRule.countMax) subtree rules; remove one first")
            }
        }
        try context.save(new)
        try context.noteSetting(.subtreeRule, key: Array(new.prefix.utf8))
        // Like a key, a rule is a matter for the audit log, but not for watches, webhooks or peers.
        try context.record(.key, id: new.pattern, detail: new.isEmpty ? "subtree rule removed" : "subtree rule set")
        return .counted(old.isEmpty ? 0 : 1)
    }
}
