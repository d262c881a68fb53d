@testable import RaftCore

/// The commands of dialogue scripts. Nodes are identified by number.
///
///     cluster 3 [election=10 heartbeat=2 tail=500 append=200]
///     log 1 terms=1,1,2 term=3 vote=2 (sets the initial log of a node in a new cluster)
///     campaign N · forget N… (expires contact with the leader) · tick N [times] · propose N [count]
///     read N · transfer N M · rounds N [times] (one tick, then settle)
///     add N id… · remove N id… · promote N id… (submitted to N) · join (starts a new node)
///     deliver | drop [from=N] [to=N] [type=append] · write N · apply N · work · settle · quiet COMMAND
///     isolate N… · heal · crash N · restart N · compact N [keeping]
///     status [N] · log [N] · peers N · network · members [N]
extension Dialogue {
    mutating func run(_ line: String) throws {
        let words = line.split(separator: " ").map(String.init)
        guard let command = words.first else { return }
        let plain = words.dropFirst().filter { !$0.contains("=") }
        var options: [String: String] = [:]
        for word in words.dropFirst() {
            let parts = word.split(separator: "=", maxSplits: 1).map(String.init)
            if parts.count == 2 { options[parts[0]] = parts[1] }
        }
        if command == "quiet" {
            isQuiet = true
            defer { isQuiet = false }
            return try run(words.dropFirst().joined(separator: " "))
        }
        let numbers = try plain.map { try number($0, in: line) }
        if try !runEvent(command, numbers, options, line), try !runSetup(command, numbers, options, line) {
            try runQuery(command, numbers, line)
        }
    }

    private func number(_ text: String, in line: String) throws -> Int {
        guard let value = Int(text) else {
            throw DialogueScript.Problem(description: "not a number: \(text) in \(line)")
        }
        return value
    }

    private func nodeIndex(_ numbers: [Int], _ position: Int = 0, in line: String) throws -> Int {
        guard numbers.indices.contains(position), cluster.nodes.indices.contains(numbers[position] - 1) else {
            throw DialogueScript.Problem(description: "missing or unknown node: \(line)")
        }
        return numbers[position] - 1
    }

    // MARK: Events

    private mutating func runEvent(
        _ command: String, _ numbers: [Int], _ options: [String: String], _ line: String
    ) throws -> Bool {
        switch command {
        case "campaign":
            let node = try nodeIndex(numbers, in: line)
            event("n\(node + 1) has waited long enough") {
                $0.nodes[node].core.electionElapsedTicks = $0.nodes[node].core.electionDeadlineTicks - 1
                $0.tick(node)
            }
        case "tick":
            let node = try nodeIndex(numbers, in: line)
            for _ in 0..<(numbers.count > 1 ? numbers[1] : 1) {
                event("tick of n\(node + 1)", alwaysPrint: false) { $0.tick(node) }
            }
        case "rounds":
            let node = try nodeIndex(numbers, in: line)
            for _ in 0..<(numbers.count > 1 ? numbers[1] : 1) {
                event("tick of n\(node + 1)", alwaysPrint: false) { $0.tick(node) }
                settle()
            }
        case "propose":
            let node = try nodeIndex(numbers, in: line)
            for _ in 0..<(numbers.count > 1 ? numbers[1] : 1) { event("\(line)") { $0.propose(node) } }
        case "read":
            let node = try nodeIndex(numbers, in: line)
            event("\(line), number \(cluster.nextRead)") { $0.read(node) }
        case "transfer":
            let node = try nodeIndex(numbers, in: line)
            let target = NodeID(UInt64(try nodeIndex(numbers, 1, in: line) + 1))
            event(line) { $0.step(node, .transferLeadership(target: target)) }
        case "add", "remove", "promote": try change(command, numbers, line)
        case "deliver", "drop": try network(command, options, line)
        case "write": write(try nodeIndex(numbers, in: line))
        case "apply": apply(try nodeIndex(numbers, in: line))
        case "work": _ = work()
        case "settle": settle()
        default: return false
        }
        return true
    }

    private mutating func change(_ command: String, _ numbers: [Int], _ line: String) throws {
        let node = try nodeIndex(numbers, in: line)
        let ids = numbers.dropFirst().map { UInt64($0) }
        let change =
            switch command {
            case "add": MembershipChange(add: ids.map { cluster.joiner($0) })
            case "promote": MembershipChange(promote: ids.map { NodeID($0) })
            default: MembershipChange(remove: ids.map { NodeID($0) })
            }
        event(line) { $0.change(node, change) }
    }

    /// Delivers or drops the matching messages that are in flight now, but not the messages that they trigger.
    private mutating func network(_ command: String, _ options: [String: String], _ line: String) throws {
        let from = try options["from"].map { NodeID(UInt64(try number($0, in: line))) }
        let to = try options["to"].map { NodeID(UInt64(try number($0, in: line))) }
        var offset = 0
        var left = cluster.network.count
        while left > 0 {
            left -= 1
            let message = cluster.network[offset]
            let fits =
                (from ?? message.from) == message.from && (to ?? message.to) == message.to
                && (options["type"] ?? DialogueText.name(message.body)) == DialogueText.name(message.body)
            guard fits else {
                offset += 1
                continue
            }
            if command == "deliver" {
                deliver(offset)
            } else {
                cluster.network.remove(at: offset)
                if !isQuiet { emit("lost: \(DialogueText.message(message))") }
            }
        }
    }

    // MARK: Setup

    private mutating func runSetup(
        _ command: String, _ numbers: [Int], _ options: [String: String], _ line: String
    ) throws -> Bool {
        switch command {
        case "cluster":
            guard let count = numbers.first, (1...9).contains(count) else {
                throw DialogueScript.Problem(description: "a cluster needs 1 to 9 nodes: \(line)")
            }
            func option(_ name: String, _ defaultValue: Int) throws -> Int {
                try options[name].map { try number($0, in: line) } ?? defaultValue
            }
            cluster = TestCluster(
                nodes: count,
                options: CoreOptions(
                    heartbeatTicks: try option("heartbeat", 2), electionTimeoutTicks: try option("election", 10),
                    appendBytesMax: try option("append", 1 << 20), tailBytesMax: try option("tail", 1 << 20)))
        case "log": return try setLog(numbers, options, line)
        case "forget":
            // Simulate an election timeout without contact from a leader, but do not start a campaign.
            for position in numbers.indices {
                let node = try nodeIndex(numbers, position, in: line)
                cluster.nodes[node].core.electionElapsedTicks = cluster.nodes[node].options.electionTimeoutTicks
            }
        case "join": emit("n\(cluster.startJoiner() + 1) knows no cluster yet")
        case "isolate": for position in numbers.indices { cluster.isolate(try nodeIndex(numbers, position, in: line)) }
        case "heal": cluster.heal()
        case "crash": cluster.crash(try nodeIndex(numbers, in: line))
        case "restart":
            let node = try nodeIndex(numbers, in: line)
            event("n\(node + 1) starts") { $0.restart(node) }
        case "compact":
            let node = try nodeIndex(numbers, in: line)
            event(line) { $0.compact(node, keeping: numbers.count > 1 ? numbers[1] : 0) }
        default: return false
        }
        return true
    }

    /// Handles `log N terms=…`, which sets the initial log of a new node. Returns false without `terms`, because the
    /// command is then a query.
    private mutating func setLog(_ numbers: [Int], _ options: [String: String], _ line: String) throws -> Bool {
        guard let terms = options["terms"] else { return false }
        let node = try nodeIndex(numbers, in: line)
        let values = try terms.split(separator: ",").map { UInt64(try number(String($0), in: line)) }
        cluster.nodes[node].isRunning = false
        cluster.nodes[node].disk = disk(
            terms: values, term: try options["term"].map { UInt64(try number($0, in: line)) },
            vote: try options["vote"].map { NodeID(UInt64(try number($0, in: line))) })
        cluster.restart(node)
        return true
    }

    // MARK: Queries

    private mutating func runQuery(_ command: String, _ numbers: [Int], _ line: String) throws {
        let nodeIndices =
            try numbers.isEmpty
            ? Array(cluster.nodes.indices) : numbers.indices.map { try nodeIndex(numbers, $0, in: line) }
        switch command {
        case "status": for nodeIndex in nodeIndices { emit(DialogueText.status(cluster.nodes[nodeIndex])) }
        case "log": for nodeIndex in nodeIndices { emit(DialogueText.log(cluster.nodes[nodeIndex])) }
        case "peers":
            for nodeIndex in nodeIndices { for peer in DialogueText.peers(cluster.nodes[nodeIndex]) { emit(peer) } }
        case "members":
            for nodeIndex in nodeIndices {
                emit("n\(nodeIndex + 1) \(DialogueText.configuration(cluster.nodes[nodeIndex].core.configuration))")
            }
        case "network":
            for message in cluster.network { emit(DialogueText.message(message)) }
        default: throw DialogueScript.Problem(description: "unknown command: \(line)")
        }
    }
}
