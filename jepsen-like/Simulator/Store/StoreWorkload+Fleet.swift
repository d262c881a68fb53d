import MnemeStore

/// Generates the commands that make the store the root of a fleet, and move its subtrees away and back.
///
/// The steps of a move come in any order, so most have no effect, and other commands meet every phase.
extension StoreWorkload {
    /// Each period of this many commands has one move number.
    private static let movePeriod: UInt64 = 400
    private static let names = ["s1", "s2", "s3"]

    mutating func fleetCommand() -> FleetCommand {
        let number = 1 + sequence / Self.movePeriod
        switch random.next(below: 16) {
        case 0:
            let state = FleetState(
                id: 1, secret: [1], shardName: "s1", shards: [shard("s1")], map: FleetMap(root: "s1"))
            return .enter(EnterFleetCommand(state))
        case 1 where sequence % 3 == 0: return .listShard(ListShardCommand(removing: random.pick(Self.names)))
        case 1:
            return .listShard(
                ListShardCommand(shard(random.pick(Self.names)), isReplacement: random.next(below: 2) == 0))
        case 2 where sequence % 4 == 0:
            let steps: [RecoveryCommand] = [
                .replaced(identity: shard("s1").identity, version: sequence),
                .becomeRoot(shard("s1"), FleetMap(root: "s1")),
                .merged(shard: "s2", version: sequence, FleetMap(version: number - 1, root: "s1")),
                .confirm(shard: "s2", version: sequence), .discardStrayRows, .rootUpgraded,
                .inherit(deletedIDs: ["memory-\(sequence % 11)"]), .inherited(epoch: number),
            ]
            return .recovery(steps[Int(sequence / 4) % steps.count])
        case 2: return .adopt(AdoptSettingsCommand(map: FleetMap(version: number - 1, root: "s1")))
        case 3: return .move(.begin(subtree(), target: random.pick(Self.names)))
        case 4 where sequence % 3 == 0: return .move(.revoke(move: number - 1, problems: ["given up"]))
        case 9 where sequence % 8 == 0:
            return .moveStep(MoveStepCommand(number, sequence % 16 == 0 ? .keep : .decline([])))
        case 4: return .move(.finish(move: number - 1, problems: ["given up"], warnings: []))
        case 5: return .reportSite(ReportSiteCommand(NodeSite(node: UInt64(1 + random.next(below: 3)), region: word())))
        case 6..<9:
            let plan = LocalMove(number: number, subtree: subtree(), source: "s1", target: "s2", phase: .copying)
            return .moveStep(MoveStepCommand(number, .join(plan, FleetMap(version: number - 1, root: "s1"))))
        default:
            let steps: [MoveStepCommand.Step] = [.freeze(deadlineNanoseconds: .max), .release, .abort([]), .clean]
            return .moveStep(MoveStepCommand(number - UInt64(random.next(below: 2)), random.pick(steps)))
        }
    }

    /// A shard's cluster is replaced now and then.
    private func shard(_ name: String) -> Shard {
        Shard(
            name: name, number: 1, identity: UInt64(name.utf8.last ?? 0) + 256 * (sequence / 3_000), addresses: [name])
    }

    private mutating func subtree() -> Subtree {
        do {
            return try Subtree(pattern: random.pick(["team", "team/a"]), buckets: random.pick([nil, 0...127]))
        } catch {
            preconditionFailure("\(error)")
        }
    }
}
