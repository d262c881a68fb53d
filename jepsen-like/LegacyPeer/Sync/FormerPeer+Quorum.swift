// Tells peers what was written here, and counts who heard it.
//
// The local write stays even if too few peers heard it, and failed deliveries are forgotten.

import JSON

/// How a broadcast ended for the client who waits for it.
enum QuorumOutcome: Sendable {
    /// No federation.
    case off
    case met(acknowledgements: Int)
    case missed(got: Int, needed: Int, reason: QuorumMiss)
}

/// The original's own names; only bulk writes show them to clients.
enum QuorumMiss: String, Sendable {
    /// Every peer had failed before the deadline.
    case inFlight = "InFlight"
    case timeout = "Timeout"
    case unreachable = "Unreachable"

    /// So a peer that is down reads as a time-out, and one that hangs as unreachable.
    var publicName: String { self == .unreachable ? "unreachable" : "timeout" }
}

extension FormerPeer {
    private enum Event: Sendable {
        case answered(isAcknowledged: Bool)
        case deadline
    }
    private enum Attempt {
        case acknowledged
        case failed
        /// Not repeated.
        case drifted
    }

    /// Between the two attempts.
    private static let retryPause = Duration.milliseconds(250)

    func broadcast(_ news: Broadcast) async -> QuorumOutcome {
        let peers = quorumPeers
        guard isFederated else { return .off }
        let needed = min(max(options.quorumWrites, 1), peers.count + 1)
        let (events, feed) = AsyncStream.makeStream(of: Event.self)
        let body = news.body(from: senderID).encoded()
        for peer in peers {
            // An errand of the node, not of this request: it goes on when the client has its answer.
            errands.start { feed.yield(.answered(isAcknowledged: await self.deliver(body, key: news.key, to: peer))) }
        }
        let timeout = options.quorumTimeout
        let alarm = Task {
            // Cancelled when nobody waits any more.
            try? await Task.sleep(for: timeout)
            feed.yield(.deadline)
        }
        defer { alarm.cancel() }

        var got = 1
        var outstanding = peers.count
        var isLate = false
        // Looked at only after something has happened, so that even W = 1 waits for a first peer.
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

    /// The same for a client, who gets a 503 when too few heard.
    /// - Returns: how many nodes have it, this one included; nil without federation.
    @discardableResult
    func tellPeers(_ news: Broadcast) async throws(Refusal) -> Int? {
        switch await broadcast(news) {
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
                try await Task.sleep(for: FormerPeer.retryPause)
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
            // Counters are not looked at: an item that was skipped is acknowledged.
            let ids = reply.json["ids"]?.arrayValue ?? []
            return ids.isEmpty || ids.contains(.string(id)) ? .acknowledged : .drifted
        } catch {
            return .failed
        }
    }

    /// Neither a name nor an API key goes with it.
    private func sendPush(_ body: [UInt8], header: PeerHeader, to peer: String) async throws(PeerCallError) -> PeerReply
    {
        try await ask(
            "POST", "\(peer)/api/v1/sync/push", headers: [PeerHeader("content-type", "application/json"), header],
            body: body)
    }

    /// One request to a peer, unless this node is cut off from them.
    func ask(
        _ method: String, _ url: String, headers: [PeerHeader] = [], body: [UInt8]? = nil
    ) async throws(PeerCallError) -> PeerReply {
        if isCutOff {
            // A stop of the node ends the wait early, with the same result.
            try? await Task.sleep(for: options.quorumTimeout)
            throw PeerCallError(description: "cut off")
        }
        return try await PeerCall.send(method, url, headers: headers, body: body, timeout: options.quorumTimeout)
    }

    /// After a bulk write each peer gets all its rows once more in one push.
    /// - Returns: what went wrong, a sentence for each peer.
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
