// Plain-language descriptions of the faults and checkers for the report.
//
// A fault or checker that is not listed here is still shown, by its name alone.

import HistoryCheckers

/// The description of one kind of fault.
struct FaultDescription {
    /// A clause that completes "while …" in the run's summary.
    let clause: String
    let explanation: String

    private init(_ clause: String, _ explanation: String) {
        self.clause = clause
        self.explanation = explanation
    }

    private static let known: [String: FaultDescription] = [
        "kill": FaultDescription(
            "nodes were killed", "Nodes were killed with SIGKILL and restarted."),
        "stop": FaultDescription(
            "nodes were stopped", "Nodes were stopped gracefully, as for an upgrade, and restarted."),
        "pause": FaultDescription(
            "nodes were frozen", "Nodes were paused with SIGSTOP and later resumed."),
        "stranger": FaultDescription(
            "another cluster interfered",
            "A cluster with the same name took over one node's port and connected to another node."),
        "copied-nodes": FaultDescription(
            "copies of the nodes ran",
            "Snapshots of running nodes were started as a second cluster, with new addresses."),
        "slow-names": FaultDescription(
            "name lookups were slow", "A dead node's name took seconds to look up, while another node restarted."),
        "silent-log": FaultDescription("log output was blocked", "A node ran with its output on a full pipe."),
        "partition": FaultDescription(
            "the network was partitioned", "Some nodes could not reach others, although all were running."),
        "slow": FaultDescription(
            "the network was made unreliable",
            "Messages between nodes were delayed, duplicated, reordered or dropped."),
        "late-cut": FaultDescription(
            "the leader was isolated after delayed responses",
            "Responses to the leader were delayed, and then the leader was isolated."),
        "stale-leader": FaultDescription(
            "a leader became stale",
            "A leader kept receiving delayed responses and acted as leader while the others elected a new one."),
        "lame-handover": FaultDescription(
            "a leader died on a slow network", "All messages were delayed, and the leader was killed."),
        "isolate": FaultDescription(
            "one node was isolated", "One node could not reach any other, although all were running."),
        "transfer": FaultDescription(
            "another node was made the leader", "The leader was asked to transfer leadership."),
        "members": FaultDescription(
            "a node was replaced", "A node was removed from the cluster, and an empty one took its place."),
        "clock": FaultDescription("clocks were changed", "The clocks of nodes jumped or ran too fast."),
        "crowded-disk": FaultDescription(
            "another program filled a disk", "Another program temporarily used up the free space of a disk."),
        "disk-full": FaultDescription("a disk was full", "A node could not write to its disk."),
        "slow-disks": FaultDescription("disks were slow", "Every sync on all or some nodes took up to 1.1 seconds."),
        "hung-minority": FaultDescription("a disk hung", "No sync completed on a minority of the nodes."),
        "hung-majority": FaultDescription("most disks hung", "No sync completed on a majority of the nodes."),
        "narrow-link": FaultDescription("a link was narrow", "A follower got a snapshot at 3 Mbit/s."),
        "narrow-load": FaultDescription("links were overloaded", "Large writes arrived at once on links of 5 Mbit/s."),
        "pause-thread": FaultDescription("threads were paused", "Single threads stopped for up to 100 ms at a time."),
        "removed-files": FaultDescription("files were removed", "A running node lost its log, its store or both."),
        "overload": FaultDescription("an import ran", "Many clients stored 32,000 memories at once."),
        "disk-stall": FaultDescription("a disk was slow", "Disk syncs on a node stalled for up to a few seconds."),
        "sync-error": FaultDescription(
            "a disk sync failed", "A disk sync returned an error, and the unsynced data was lost."),
        "power": FaultDescription("the power failed", "Nodes lost power, and with it their unsynced data."),
        "blackout": FaultDescription(
            "the power failed for all nodes", "All nodes lost power at once, and with it their unsynced data."),
        "cut-election": FaultDescription(
            "the power failed in the middle of an election",
            "Nodes held an election while no disk sync completed, and then all of them lost power."),
        "last-copies": FaultDescription(
            "the last up-to-date node lost power",
            "Some nodes fell behind. Only one node with the latest writes stayed reachable, and it lost power."),
        "install-cut": FaultDescription(
            "a node crashed during a snapshot installation",
            "A lagging node was sent a snapshot and was killed while installing it."),
        "failpoint": FaultDescription(
            "nodes crashed at a failpoint", "Nodes were killed at a chosen point in their code."),
        "shard-cut": FaultDescription(
            "shards were cut off",
            "Requests from other shards to one or two shards were held, or their connections reset."),
        "root-down": FaultDescription(
            "the root shard was stopped", "All nodes of the root shard were killed, and the other shards had to serve."),
        "no-response": FaultDescription("a node did not respond", "The harness observed this, and did not cause it."),
        "not-ready": FaultDescription(
            "a node was not ready", "It had no leader or no majority. The harness observed this, and did not cause it."),
        "restored": FaultDescription(
            "a node was restored from a copy", "A node was started on an older copy of its data."),
        "corruption": FaultDescription(
            "a file was damaged", "Some bytes on the disk of a node were changed or cut off."),
    ]

    /// A fixed case, such as `last-copies-stall`, has the description of its fault.
    static func of(_ kind: String) -> FaultDescription? {
        known[kind] ?? known.first { kind.hasPrefix($0.key + "-") }?.value
    }

    static func clause(_ kind: String) -> String { of(kind)?.clause ?? "the fault “\(kind)” was injected" }

    /// Returns a clause with a count, such as `the network was partitioned 3 times`.
    static func clause(_ kind: String, count: Int) -> String {
        let times =
            switch count {
            case 1: "once"
            case 2: "twice"
            default: "\(Format.count(count)) times"
            }
        return clause(kind) + " " + times
    }
}

extension CheckResult.Subject {
    /// The heading of the results.
    var title: String {
        switch self {
        case .guarantee: "Guarantees"
        case .measurement: "Measurements"
        case .harness: "Checks of the harness"
        }
    }
}

/// Describes the guarantee that each checker verifies.
enum CheckerDescription {
    static func guarantee(_ name: String) -> Markup? { service(name) ?? cluster(name) }

    /// Describes the guarantees to clients.
    private static func service(_ name: String) -> Markup? {
        let linearizable: Markup = Glossary.button(.linearizable)
        let serializable: Markup = Glossary.button(.serializable)
        return switch name {
        case "memories": "Every read shows exactly the last acknowledged change of a memory (\(linearizable))."
        case "links": "A link exists from its acknowledgement until it or one of its memories is removed."
        case "policies": "The last acknowledged policy is the one that every node shows and enforces."
        case "approvals": "A proposal is decided once, and stores exactly its memory if enough agents approved it."
        case "registers": "Every read returns the most recently written value (\(linearizable))."
        case "list-append": "Transactions take effect atomically and in a single order (\(serializable))."
        case "set": "An added element is never lost, and every later read contains it."
        case "counter": "The counter includes every increment exactly once."
        case "bank": "Transfers preserve the total balance, and no account falls below zero."
        case "repeats": "A write that is retried with the same idempotency key applies once and gets the same response."
        case "claims": "A task has one owner at a time."
        case "expiry": "A memory with a TTL is visible until it expires, and no longer."
        case "search": "Search and recall find each memory by its current text, and never a deleted one."
        case "restore": "A backup taken during faults restores all data."
        case "sessions": "Clients see their own writes and never read an older state, on any node."
        case "webhooks": "Webhook subscribers receive changes in order."
        case "webhooks-complete": "Webhook subscribers receive every change."
        case "watch": "Watchers see each change once and in order, on whichever node they resume."
        case "leases": "A lease has one holder, and no guarded write takes effect after a later token was granted."
        case "versions": "A memory's history holds exactly its versions, and a revert brings back the named one."
        case "erasure": "Erased text is in no response, and in no file once the erasure is complete."
        case "records": "Writes and reads of several records are atomic, and take effect in real-time order."
        case "routing": "Moves finish, and no client is refused or sent elsewhere because of one."
        case "progress": "While a majority stores entries, patient clients are served, and elections are few."
        case "health": "What the nodes report about their health agrees with what clients got."
        case "availability": "How long clients waited after each kind of fault."
        default: nil
        }
    }

    /// Describes the invariants between nodes and the checks of the run itself.
    private static func cluster(_ name: String) -> Markup? {
        switch name {
        case "convergence": "After all faults are healed, all nodes hold the same data."
        case "ownership": "In the end every namespace has exactly one shard, and no shard keeps hidden rows."
        case "states": "Nodes at the same applied index hold the same state."
        case "index-order": "The order that nodes report (\(Glossary.button(.logIndex))) explains every response."
        case "recovery": "Every node starts again and catches up after a fault."
        case "wire": "Messages between nodes never contradict each other."
        case "processes": "No node crashes by itself."
        case "checkpoints": "Nodes with default settings ran background checkpoints."
        case "orderly-end": "A node that is asked to stop exits cleanly."
        case "faults": "The requested faults took effect, so the other results are meaningful."
        case "statistics": "Enough operations succeeded for the other results to be meaningful."
        case "harness": "The harness itself worked correctly."
        case "lie": "The proxy in front of the nodes broke a promise on purpose."
        case "history": "The history is complete and well-formed."
        default: nil
        }
    }
}
