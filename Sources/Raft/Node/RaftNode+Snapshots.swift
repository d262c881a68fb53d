import Failpoint

/// Runs the actions of the snapshot sender and receiver on the appropriate queues. Called only on the core queue.
extension RaftNode {
    func received(_ chunk: SnapshotChunk, _ message: RaftMessage) {
        let status = core.status
        guard message.term == status.term, status.leader == message.from, core.acceptsSender(of: message) else {
            return
        }
        // Like entries, a snapshot is installed only after the current term is durable. The leader will resend the
        // chunk.
        guard core.isTermDurable else { return }
        perform(
            receiver.chunk(
                chunk, from: message.from, commit: status.commit, applied: status.applied,
                formats: machine.snapshotFormatsRead, hasDiskSpace: !status.storageIsLow))
    }

    func received(_ reply: SnapshotReply, _ message: RaftMessage) {
        let status = core.status
        guard message.term == status.term, status.role == .leader, core.acceptsSender(of: message) else { return }
        if reply.refused {
            gauges.problems.log("node \(message.from.rawValue) rejected a snapshot; see its status", true)
        }
        perform(sender.reply(from: message.from, reply, nowNanoseconds: clock.monotonicNanoseconds()))
    }

    func handle(_ event: SnapshotEvent) {
        switch event {
        case .tick(let now):
            logWriter.tick(nowNanoseconds: now)
            reclaimSpace(nowNanoseconds: now)
            // Building the status on every tick is too expensive when no snapshot is being sent.
            if !sender.isIdle {
                for peer in core.status.peers { sender.caughtUp(peer.peer, through: peer.match) }
                let isDiskSpaceShort = gauges.problems.isDiskSpaceShort
                if isDiskSpaceShort { perform(sender.reclaimSpace(nowNanoseconds: now)) }
                // TCP can take several election timeouts to recover from lost packets, but a transfer retains the log.
                let timeouts = isDiskSpaceShort ? 1 : 6
                perform(sender.tick(log: logBounds, nowNanoseconds: now) { core.isSilent($0, timeouts: timeouts) })
            }
        case .pinned(let peer, let work):
            perform(sender.pinned(peer: peer, work: work))
        case .copied(let peer, let result):
            reportSnapshotCopy(result, for: peer)
            perform(sender.copied(peer: peer, result: result, nowNanoseconds: clock.monotonicNanoseconds()))
        case .chunkRead(let peer, let identifier, let offset, let result):
            if case .failure(let error) = result { reportSnapshotCopy(.failure(error), for: peer) }
            perform(
                sender.chunkRead(
                    peer: peer, identifier: identifier, offsetBytes: offset, result: result,
                    nowNanoseconds: clock.monotonicNanoseconds()))
        case .chunkStored(let identifier, let next, let problem):
            if problem == nil { gauges.problems.set(.snapshotIn, nil) }
            perform(receiver.stored(identifier: identifier, nextOffsetBytes: next, problem: problem))
        case .installFinished(let identifier, let position, let configuration, let problem):
            if let position {
                // The state machine is now durable at `position`, so the core may discard the log before it.
                gauges.update { $0.snapshotsInstalled += 1 }
                gauges.problems.log("installed a snapshot at \(position)", false)
                step(.snapshotInstalled(position: position, configuration: configuration))
                if let configuration { committed(configuration.configuration) }
            }
            perform(
                receiver.installFinished(identifier: identifier, installed: position != nil, problem: problem))
        }
    }

    func perform(_ actions: [SnapshotSender.Action]) {
        for action in actions {
            switch action {
            case .pin(let peer):
                applier.submit([.prepareSnapshot(peer: peer)])
            case .copy(let peer, let work):
                background { .copied(peer: peer, result: work()) }
            case .read(let peer, let identifier, let file, let offset, let count):
                background { [machine] in
                    .chunkRead(
                        peer: peer, identifier: identifier, offsetBytes: offset,
                        result: Result { () throws(StateMachineError) in
                            try machine.readSnapshot(file, atBytes: offset, count: count)
                        })
                }
            case .send(let peer, let chunk):
                send(.snapshotChunk(chunk), to: peer)
            case .finished(let peer, let position):
                if position != nil { gauges.update { $0.snapshotsSent += 1 } }
                step(.snapshotSent(peer: peer, position: position))
            case .discard(let file):
                queues.background.submit { [machine] in machine.discardSnapshot(file) }
            }
        }
    }

    func perform(_ actions: [SnapshotReceiver.Action]) {
        for action in actions {
            switch action {
            case .begin(let identifier, let content, let chunk):
                background { [machine] in
                    Self.stored(identifier, from: 0) { () throws(StateMachineError) in
                        let held = try machine.beginIncoming(identifier: identifier, content: content)
                        guard let chunk, chunk.offsetBytes == held else { return held }
                        return try Self.write(chunk, identifier, to: machine)
                    }
                }
            case .store(let identifier, let chunk):
                background { [machine] in
                    Self.stored(identifier, from: chunk.offsetBytes) { () throws(StateMachineError) in
                        try Self.write(chunk, identifier, to: machine)
                    }
                }
            case .install(let identifier, let content):
                Failpoint.reach(.snapshotReceived)
                applier.submit([
                    .install(
                        identifier: identifier, totalBytes: content.totalBytes, digest: content.digest,
                        position: content.position)
                ])
            case .problem(let text):
                commitAtSnapshotRefusal = core.status.commit
                gauges.problems.set(.snapshotIn, "a snapshot was rejected: \(text)")
            case .reply(let peer, let reply):
                send(.snapshotReply(reply), to: peer)
            case .discard(let identifier):
                queues.background.submit { [machine] in machine.discardIncoming(identifier: identifier) }
            }
        }
    }

    var logBounds: SnapshotSender.LogBounds {
        let status = core.status
        return SnapshotSender.LogBounds(applied: status.applied, base: status.base.index)
    }

    /// Writes a chunk and returns the offset of the next one.
    private static func write(
        _ chunk: SnapshotReceiver.Chunk, _ identifier: UInt64, to machine: any ReplicatedStateMachine
    ) throws(StateMachineError) -> UInt64 {
        try machine.writeIncoming(identifier: identifier, atBytes: chunk.offsetBytes, bytes: chunk.bytes)
        return chunk.offsetBytes + UInt64(chunk.bytes.count)
    }

    private static func stored(
        _ identifier: UInt64, from offset: UInt64, _ work: () throws(StateMachineError) -> UInt64
    ) -> SnapshotEvent {
        do throws(StateMachineError) {
            return .chunkStored(identifier: identifier, nextOffsetBytes: try work(), problem: nil)
        } catch {
            return .chunkStored(identifier: identifier, nextOffsetBytes: offset, problem: error.description)
        }
    }

    private func send(_ body: MessageBody, to peer: NodeID) {
        transport.send(
            RaftMessage(
                from: nodeID, to: peer, term: core.currentTerm, incarnation: core.options.incarnation, body: body))
        transport.flush()
    }

    private func background(_ work: @escaping @Sendable () -> SnapshotEvent) {
        queues.background.submit { [self] in
            put(.snapshot(work()))
        }
    }
}
