import Randomness

/// Chooses the nodes that a fault targets.
///
/// The choice is biased towards the leader, because faults on the leader expose the most bugs.
enum Targets {
    /// Returns the nodes that are running and not paused.
    static func running(_ bed: TestBed) -> [Int] {
        bed.database.nodes.indices.filter { bed.database.nodes[$0].isRunning && !bed.database.nodes[$0].isPaused }
    }

    /// Returns whether any of these nodes responds. A signal to a node that is still starting proves nothing.
    static func anyResponds(_ nodeIndices: [Int], _ bed: TestBed) async -> Bool {
        for nodeIndex in nodeIndices where await bed.database.status(of: nodeIndex) != nil { return true }
        return false
    }

    /// Picks a leader with probability 2/5, and otherwise a random running node.
    static func one(_ bed: TestBed, _ rng: inout SplitMix64) async -> Int? {
        if rng.chance(2, of: 5), let leader = await bed.database.leader(of: rng.pick(bed.database.shards)) {
            return leader
        }
        let running = running(bed)
        return running.isEmpty ? nil : rng.pick(running)
    }

    /// Picks one node, a minority, a majority or all nodes.
    static func some(_ bed: TestBed, _ rng: inout SplitMix64) async -> [Int] {
        let running = running(bed)
        let majority = bed.database.initialMemberCount / 2 + 1
        switch Int.random(in: 0..<20, using: &rng) {
        case 0..<13: return await one(bed, &rng).map { [$0] } ?? []
        case 13..<16: return Array(running.shuffled(using: &rng).prefix(majority - 1))
        case 16..<18: return Array(running.shuffled(using: &rng).prefix(majority))
        default: return running
        }
    }
}
