import RaftCore

/// Reconstructs the shortest trace to a state, event by event.
///
/// Only the parent of each state is stored, so each event is recovered by expanding the parent again.
extension Explorer {
    /// Returns the events that lead to state `number`, followed by `lastEvent`, which violated an invariant.
    mutating func trace(to number: UInt32, lastEvent: ClusterEvent) -> [String] {
        var path: [UInt32] = []
        var current = number
        while current != 0 {
            path.append(current)
            current = visited.parents[Int(current)]
        }
        var lines: [String] = []
        do {
            row = try firstRow()
            lines.append("0. start: \(rowText(row))")
            for (step, wantedNumber) in path.reversed().enumerated() {
                wanted = visited.keys[Int(wantedNumber)]
                found = nil
                // Ignore a violation on another branch. The wanted successor is generated either before or after it.
                do { try expand() } catch { _ = error }
                guard let (nextRow, event) = found else {
                    lines.append("\(step + 1). (the event is beyond a violation; the state cannot be shown)")
                    break
                }
                row = nextRow
                lines.append("\(step + 1). \(text(of: event))\n     \(nodeText(row[event.nodeIndex]))")
            }
        } catch {
            lines.append("the start breaks \(error)")
        }
        lines.append("\(path.count + 1). \(text(of: lastEvent))")
        lines.append("state before it: \(rowText(row))")
        return lines
    }

    /// Returns the trace to the state being expanded, for use when the Raft core aborts the process.
    public mutating func traceToCurrentState() -> [String] { trace(to: rowNumber, lastEvent: event) }

    // MARK: Formatting

    private func text(of event: ClusterEvent) -> String {
        let node = "n\(event.nodeIndex + 1)"
        switch event.event {
        case .deliver:
            let copy = event.isDuplicate ? " (and the network keeps a copy)" : ""
            return "\(node) receives \(messageText(nodes.messages[event.parameter]))\(copy)"
        case .electionTimeout where event.helpers != 0:
            let helpers = (0..<nodeCount).filter { event.helpers >> UInt32($0) & 1 == 1 }.map { "n\($0 + 1)" }
            return "\(node) stands, heard only by \(helpers.joined(separator: " and "))"
        case .electionTimeout: return "\(node) has waited long enough"
        case .leaderSilence: return "\(node) has not heard its leader for an election timeout"
        case .heartbeat: return "\(node) sends heartbeats"
        case .probeAgain: return "\(node) repeats its unanswered probes"
        case .leaderTick: return "a tick passes at \(node)"
        case .transferDeadline: return "\(node) has tried long enough to hand over"
        case .quorumCheck: return "\(node) asks itself whether a quorum answers"
        case .giveUp: return "\(node) gives up on what was not answered"
        case .propose: return "a client proposes command \(event.parameter) at \(node)"
        case .change: return "\(node) is asked for \(setting.changes[Int(event.parameter)])"
        case .read: return "a client reads (\(event.parameter)) at \(node)"
        case .transfer: return "\(node) is asked to hand over to n\(event.parameter)"
        case .write: return "the oldest write of \(node) is durable"
        case .restart: return "\(node) ends, keeping \(event.parameter) of its writes under way, and starts again"
        }
    }

    private func messageText(_ message: Message) -> String {
        let from = "from \(message.from) in \(message.term)"
        switch message.body {
        case .preVoteRequest(let request): return "preVoteRequest(last \(request.last)) \(from)"
        case .preVoteReply(let reply): return "preVoteReply(\(reply.granted ? "yes" : "no")) \(from)"
        case .voteRequest(let request):
            return "voteRequest(last \(request.last)\(request.isTransfer ? ", transfer" : "")) \(from)"
        case .voteReply(let reply): return "voteReply(\(reply.granted ? "yes" : "no")) \(from)"
        case .append(let request):
            let entries = request.entries.map { "\($0.position)" }.joined(separator: " ")
            return "append(after \(request.previous): [\(entries)], commit \(request.commit)) \(from)"
        case .appendReply(let reply): return "appendReply(\(reply.result)) \(from)"
        case .heartbeat(let beat): return "heartbeat(commit \(beat.commit), round \(beat.round)) \(from)"
        case .heartbeatReply(let reply): return "heartbeatReply(round \(reply.round)) \(from)"
        default: return "\(message.body) \(from)"
        }
    }

    private func nodeText(_ number: UInt32) -> String {
        let info = nodes.infos[Int(number)]
        let log = info.log.map { number in
            let entry = nodes.entries[number]
            switch entry.kind {
            case .noop: return "\(entry.term)"
            case .command: return "\(entry.term)c\(entry.payload.first ?? 0)"
            case .configuration: return "\(entry.term)C"
            }
        }
        let durable = info.durableLog == info.log ? "" : ", on disk \(info.durableLog.count) entries"
        var text = "\(info.id) \(info.role.rawValue) \(info.term) log [\(log.joined(separator: " "))]"
        text += " commit \(info.commit)\(durable)"
        if !setting.changes.isEmpty {
            let voters = info.configuration.voters.map { "\($0.rawValue)" }.joined(separator: ",")
            let outgoing = info.configuration.outgoing.map { "\($0.rawValue)" }.joined(separator: ",")
            text += " voters {\(voters)}" + (outgoing.isEmpty ? "" : " and {\(outgoing)}")
        }
        return text
    }

    private func rowText(_ row: [UInt32]) -> String {
        row.prefix(nodeCount).map { nodeText($0) }.joined(separator: " | ")
    }
}
