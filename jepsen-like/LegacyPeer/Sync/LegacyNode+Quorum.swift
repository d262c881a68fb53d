// Pushes local writes to peers and counts their acknowledgements.
//
// The local write is kept even if the quorum is missed, and failed deliveries are not queued for later.

import JSON

/// The result of a broadcast, as reported to the waiting client.
enum QuorumOutcome: Sendable {
    /// Federation is disabled.
    case off
    case met(acknowledgements: Int)
    case missed(got: Int, needed: Int, reason: QuorumMiss)
}

/// Why a quorum was missed. The raw values are v0.6.3's internal names, which only bulk writes expose to clients.
enum QuorumMiss: String, Sendable {
    /// Every peer had failed before the deadline.
    case inFlight = "InFlight"
    case timeout = "Timeout"
    case unreachable = "Unreachable"

    /// The reason in a 503 response. A peer that is down is reported as a timeout, and one that hangs as unreachable.
    var publicName: String { self == .unreachable ? "unreachable" : "timeout" }
}

extension LegacyNode {
    private enum Event: Sendable {
        case answered(isAcknowledged: Bool)
        case deadline
    }
    private enum Attempt {
        case acknowledged
        case failed
        /// The response lists other ids than the pushed one. This is not retried.
        case drifted
    }

    func broadcast(_ change: Broadcast) async -> QuorumOutcome {
        let peers = quorumPeers
        addToOutbox(change)
        guard isFederated else { return .off }
        let needed = min(max(options.quorumWrites, 1), peers.count + 1)
        let (events, feed) = AsyncStream.makeStream(of: Event.self)
        let body = change.body(from: senderID).encoded()
        for peer in peers {
            // The delivery is a background task of the node, so it continues after the client gets its response.
            tasks.start { feed.yield(.answered(isAcknowledged: await self.deliver(body, key: change.key, to: peer))) }
        }
        let timeout = options.quorumTimeout
        let alarm = Task {
            // The sleep throws only when the broadcast has finished and cancels this task.
            try? await Task.sleep(for: timeout)
            feed.yield(.deadline)
        }
        defer { alarm.cancel() }

        var got = 1
        var outstanding = peers.count
        var isLate = false
        // The quorum is evaluated only after an event, so even W = 1 waits for the first peer or the deadline.
        for await event in events {
            switch event {
            case .deadline: isLate = true
            case .answered(let isAcknowledged):
                outstanding -= 1
                if isAcknowledged { got += 1 }
            }
            if got >= needed || outstanding == 0 || isLate { break }
        }
        if got >= needed { return .met(acknowledgements: got) }
        return .missed(got: got, needed: needed, reason: isLate ? (got == 1 ? .unreachable : .timeout) : .inFlight)
    }

    /// Broadcasts a change for a client request, and throws a 503 response if the quorum is missed.
    /// - Returns: the number of nodes that have the change, including this one; nil without federation.
    @discardableResult
    func replicate(_ change: Broadcast) async throws(Refusal) -> Int? {
        switch await broadcast(change) {
        case .off: return nil
        case .met(let acknowledgements): return acknowledgements
        case .missed(let got, let needed, let reason):
            let body: JSONValue = [
                "error": "quorum_not_met", "got": .integer(Int64(got)), "needed": .integer(Int64(needed)),
                "reason": .string(reason.publicName),
            ]
            throw Refusal(.json(503, body, headers: [PeerHeader("retry-after", "2")]))
        }
    }

    private func deliver(_ body: [UInt8], key: String, to peer: String) async -> Bool {
        for attempt in 1...2 {
            switch await push(body, header: PeerHeader("Idempotency-Key", key), expecting: key, to: peer) {
            case .acknowledged: return true
            case .drifted: return false
            case .failed: break
            }
            guard attempt == 1 else { break }
            do {
                try await Task.sleep(for: options.retryPause)
            } catch {
                // The node has stopped.
                return false
            }
        }
        return false
    }

    private func push(_ body: [UInt8], header: PeerHeader, expecting id: String, to peer: String) async -> Attempt {
        do throws(PeerCallError) {
            let reply = try await sendPush(body, header: header, to: peer)
            guard (200..<300).contains(reply.status) else { return .failed }
            // The response's counters are ignored, so a skipped item counts as acknowledged.
            let ids = reply.json["ids"]?.arrayValue ?? []
            return ids.isEmpty || ids.contains(.string(id)) ? .acknowledged : .drifted
        } catch {
            return .failed
        }
    }

    /// Sends a push, with neither an agent id header nor an API key.
    private func sendPush(_ body: [UInt8], header: PeerHeader, to peer: String) async throws(PeerCallError) -> PeerReply
    {
        try await sendToPeer(
            "POST", "\(peer)/api/v1/sync/push", headers: [PeerHeader("content-type", "application/json"), header],
            body: body)
    }

    /// Sends one request to a peer. Under the `cutOff` fault it times out instead.
    func sendToPeer(
        _ method: String, _ url: String, headers: [PeerHeader] = [], body: [UInt8]? = nil
    ) async throws(PeerCallError) -> PeerReply {
        if isCutOff {
            // Stopping the node cancels the sleep, and the request fails either way.
            try? await Task.sleep(for: options.quorumTimeout)
            throw PeerCallError(description: "cut off")
        }
        return try await PeerCall.send(method, url, headers: headers, body: body, timeout: options.quorumTimeout)
    }

    /// Sends all rows of a bulk write to each peer again, in a single push.
    /// - Returns: one error message for each peer that failed.
    func pushBatch(_ memories: [PeerMemory]) async -> [String] {
        let body = JSONValue.object(Broadcast.envelope(from: senderID, memories: memories)).encoded()
        var failures: [String] = []
        for (index, peer) in quorumPeers.enumerated() {
            do throws(PeerCallError) {
                let reply = try await sendPush(body, header: PeerHeader("X-Catchup", "bulk"), to: peer)
                if !(200..<300).contains(reply.status) {
                    failures.append("catchup to peer-\(index): http \(reply.status)")
                }
            } catch {
                failures.append("catchup to peer-\(index): \(error)")
            }
        }
        return failures
    }
}
