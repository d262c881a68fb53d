import Raft

/// Injects the planned faults.
extension Simulation {
    func scheduleFaults() {
        for fault in plan.faults where fault.atNanoseconds < plan.faultsEndNanoseconds {
            cluster.time.schedule(afterNanoseconds: fault.atNanoseconds) { [self] in
                if phase == .safety { inject(fault) }
            }
        }
    }

    /// The nodes that faults can target, which are the current members of the cluster.
    var members: [NodeID] { clientNodes }

    private func inject(_ fault: PlannedFault) {
        var rng = SplitMix64(seed: fault.seed)
        let node = resolve(fault.target, &rng)
        outcome.counters.count(fault.kind)
        trace?("\(timestamp) FAULT \(fault) -> \(node)")
        switch fault.kind {
        case .kill: crash(node, .kill, forNanoseconds: downtime(fault))
        case .powerLoss: crash(node, .powerLoss, forNanoseconds: downtime(fault))
        case .crashAll, .crashMajority, .rollingRestart: crashMany(fault, &rng)
        case .pause, .slowProcessor, .diskStall, .applyStall: slowDown(fault, node, &rng)
        case .isolate, .halves, .ring, .bridge, .leaderPlusOne, .leaderMinusOne, .oneWayIn, .oneWayOut:
            partition(fault, node, &rng)
        case .clog, .swizzle, .loss: degradeLinks(fault, node, &rng)
        case .syncError, .writeError, .powerCutInWrite, .diskFull: injectDiskFault(fault, node, &rng)
        case .bitRot: corruptLog(node, &rng)
        case .wallStep: stepWall(node, &rng)
        case .drift: cluster.node(node).clock.setDrift(perMillion: Int64(rng.between(0, 1_000)) - 500)
        case .transfer, .addMember, .removeMember, .replaceMember, .wipe, .restored:
            injectOperatorAction(fault, node, &rng)
        case .trigger: break
        }
    }

    private func resolve(_ target: FaultTarget, _ rng: inout SplitMix64) -> NodeID {
        let anyone = rng.pick(members)
        switch target {
        case .anyone: return anyone
        case .leader: return cluster.leader ?? anyone
        case .nextLeader:
            let leader = cluster.leader
            var best: (id: NodeID, last: LogPosition)?
            for id in members where id != leader {
                guard let last = cluster.summary(id)?.last else { continue }
                if best.map({ !$0.last.isAtLeastAsUpToDate(as: last) }) ?? true { best = (id, last) }
            }
            return best?.id ?? anyone
        case .lastVoter: return lastVoter ?? anyone
        case .snapshotParty: return snapshotParty ?? anyone
        }
    }

    /// Draws how long a crashed node stays down: 50 ms, one second, the fault's duration, or 30 seconds.
    private func downtime(_ fault: PlannedFault) -> UInt64 {
        var rng = SplitMix64(seed: fault.seed &+ 1)
        return rng.pick([
            50_000_000, 50_000_000, 1_000_000_000, 1_000_000_000, fault.durationNanoseconds, 30_000_000_000,
        ])
    }

    func crash(_ id: NodeID, _ end: CrashKind, forNanoseconds: UInt64) {
        guard cluster.isRunning(id) else { return }
        if end == .kill { outcome.counters.count(.restartAfterKill) }
        if installing.node == id, now - installing.atNanoseconds < 20_000_000 {
            outcome.counters.count(.crashDuringInstall)
        }
        cluster.crash(id, end)
        trace?("\(timestamp) \(id) crashes (\(end)) for \(forNanoseconds / 1_000_000) ms")
        let down = members.filter { !cluster.isRunning($0) }.count
        if down == members.count { outcome.counters.count(.allNodesDown) }
        if down * 2 > members.count { outcome.counters.count(.majorityDown) }
        mark(id, "crashes (\(end))")
        later(forNanoseconds) { [self] in start(id) }
    }

    private func crashMany(_ fault: PlannedFault, _ rng: inout SplitMix64) {
        var nodes = members
        if fault.kind != .crashAll {
            while nodes.count > members.count / 2 + 1 { nodes.remove(at: rng.next(below: nodes.count)) }
        }
        for (index, id) in nodes.enumerated() {
            let end: CrashKind = rng.next(below: 2) == 0 ? .kill : .powerLoss
            let down = rng.between(10_000_000, 2_000_000_000)
            if fault.kind == .rollingRestart {
                later(UInt64(index) * 1_500_000_000) { [self] in crash(id, end, forNanoseconds: down) }
            } else {
                crash(id, end, forNanoseconds: down)
            }
        }
    }

    private func slowDown(_ fault: PlannedFault, _ id: NodeID, _ rng: inout SplitMix64) {
        let node = cluster.node(id)
        switch fault.kind {
        case .pause:
            if cluster.leader == id { outcome.counters.count(.pausedLeader) }
            node.pause()
            later(fault.durationNanoseconds) { node.resume() }
        case .slowProcessor:
            node.latency.slowness = rng.between(10, 100)
            later(fault.durationNanoseconds) { node.latency.slowness = 1 }
        case .diskStall:
            cluster.stall(id, rng.next(below: 2) == 0 ? .log : .everything, forNanoseconds: fault.durationNanoseconds)
        default:
            cluster.stall(id, .apply, forNanoseconds: fault.durationNanoseconds)
        }
    }

    // MARK: Disk and clock faults

    private func injectDiskFault(_ fault: PlannedFault, _ id: NodeID, _ rng: inout SplitMix64) {
        let disk = cluster.node(id).disk
        let after = rng.next(below: 12)
        switch fault.kind {
        case .syncError:
            disk.inject(DiskFault(.error(DiskFault.inputOutputError), on: .sync, after: after))
        case .writeError:
            disk.inject(DiskFault(.error(DiskFault.inputOutputError), on: .write, after: after))
        case .powerCutInWrite:
            disk.inject(DiskFault(.powerLoss, after: after))
        default:
            disk.setCapacity(bytes: disk.usedBytes + rng.next(below: rng.next(below: 2) == 0 ? 1_000 : 100_000))
            // With thin provisioning, even a write to preallocated space can fail with ENOSPC.
            if rng.next(below: 2) == 0 {
                disk.inject(DiskFault(.error(DiskFault.noSpace), on: .write, after: after))
            }
            later(fault.durationNanoseconds) { disk.setCapacity(bytes: nil) }
        }
    }

    /// Corrupts the middle of a node's log with a flipped bit, a zeroed sector or a misdirected sector. It never
    /// corrupts so many nodes that a quorum could lose an entry. It also avoids the tail of the log, where corruption
    /// is indistinguishable from a torn write.
    private func corruptLog(_ id: NodeID, _ rng: inout SplitMix64) {
        let node = cluster.node(id)
        guard mayDamage(id), let file = node.disk.olderLogFiles.randomElement(using: &rng),
            let size = node.disk.content(of: file)?.count, size > 8_192
        else { return }
        let offset = 4_096 + rng.next(below: size - 4_096)
        let damage: String
        switch rng.next(below: 4) {
        case 0:
            damage = node.disk.loseSector(in: file, atByte: offset) ? "a lost sector" : ""
        case 1:
            let other = rng.next(below: size)
            damage = node.disk.misdirectSector(in: file, fromByte: other, toByte: offset) ? "a misdirected sector" : ""
        default:
            damage = node.disk.flipBit(in: file, atByte: offset, bit: rng.next(below: 8)) ? "a turned bit" : ""
        }
        guard !damage.isEmpty else { return }
        node.markDamaged()
        trace?("\(timestamp) \(id) has \(damage) in \(file) near byte \(offset)")
    }

    /// Returns whether every configuration in effect would still have a quorum of undamaged voters if `id` were damaged
    /// too.
    func mayDamage(_ id: NodeID) -> Bool {
        guard !cluster.node(id).isDamaged else { return false }
        let damaged = cluster.ids.filter { cluster.node($0).isDamaged && !cluster.node($0).wasRemoved }
        return configurationsInForce.allSatisfy { configuration in
            configuration.hasQuorum { $0 != id && !damaged.contains($0) }
        }
    }

    private func stepWall(_ id: NodeID, _ rng: inout SplitMix64) {
        let size = Int64(rng.pick([10_000_000, 1_000_000_000, 300_000_000_000]))
        let isBack = rng.next(below: 2) == 0
        if isBack { outcome.counters.count(.wallClockBack) }
        cluster.node(id).clock.stepWall(byNanoseconds: isBack ? -size : size)
    }
}

extension MemoryDisk {
    /// The total size of all files.
    var usedBytes: Int {
        names.reduce(0) { $0 + (content(of: $1)?.count ?? 0) }
    }
    private var names: [String] {
        do throws(DiskError) { return try list() } catch { return [] }
    }
    /// The log segments other than the active one and the preallocated next one.
    var olderLogFiles: [String] { names.filter { $0.hasSuffix(".log") }.dropLast(2) }
}
