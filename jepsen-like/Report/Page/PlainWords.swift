// Plain-language descriptions of the faults and checkers for the report.
//
// A fault or checker that is not listed here is still shown, by its name alone.

/// The description of one kind of fault.
struct FaultWords {
    /// A clause that completes "while …" in the run's summary.
    let clause: String
    let explanation: String

    private init(_ clause: String, _ explanation: String) {
        self.clause = clause
        self.explanation = explanation
    }

    private static let known: [String: FaultWords] = [
        "kill": FaultWords(
            "nodes were killed", "Nodes ended at once, in the middle of their work, and were started again."),
        "stop": FaultWords("nodes were stopped", "Nodes were asked to end, as for an upgrade, and were started again."),
        "pause": FaultWords(
            "nodes were frozen", "Nodes stood still, and went on without knowing that time had passed."),
        "stranger": FaultWords(
            "another cluster came close", "A cluster of the same name took the port of a node and dialled another."),
        "silent-log": FaultWords("nobody read a log", "A node ran with its output on a full pipe."),
        "partition": FaultWords("the network was cut", "Some nodes could not reach others, although all were running."),
        "slow": FaultWords(
            "the network was made unreliable",
            "Messages between nodes came late, twice, in another order, or not at all."),
        "late-cut": FaultWords(
            "the leader was cut off after late answers",
            "Answers reached the leader late, and then nothing reached it any more."),
        "stale-leader": FaultWords(
            "a leader was replaced behind its back",
            "A leader heard old answers and believed in its office, while the others had chosen another."),
        "lame-handover": FaultWords(
            "a leader died on a slow network", "All messages were late, and the leader ended at once."),
        "isolate": FaultWords("one node was cut off", "One node could reach nobody, although all were running."),
        "transfer": FaultWords("another node was made the leader", "The leader was told to hand over its office."),
        "members": FaultWords(
            "a node was replaced", "A node was removed from the cluster, and an empty one took its place."),
        "clock": FaultWords("clocks were changed", "Nodes were told a wrong time, or one that runs too fast."),
        "crowded-disk": FaultWords("a disk was crowded", "Another program took the free room of a disk for a while."),
        "disk-full": FaultWords("a disk was full", "A node could not write to its disk."),
        "disk-stall": FaultWords("a disk was slow", "Saving to disk took a node up to some seconds."),
        "sync-error": FaultWords("a disk failed to save", "Saving to disk ended with an error, and the data was lost."),
        "power": FaultWords("the power failed", "Nodes ended at once, and lost what was not yet safely on disk."),
        "blackout": FaultWords(
            "the power failed for all nodes", "All nodes lost what was not yet safely on disk, at once."),
        "cut-election": FaultWords(
            "the power failed in the middle of an election",
            "Nodes chose a leader while no disk kept anything, and then all of them lost their power."),
        "last-copies": FaultWords(
            "the last one who knew lost its power",
            "Some nodes fell behind. Of those who knew the last changes, only one was left, and its power had failed."),
        "install-cut": FaultWords(
            "a node failed while it was caught up",
            "A node that had been away was sent a copy of everything, and ended as it took it over."),
        "failpoint": FaultWords(
            "nodes ended half-way through a step", "Nodes ended at once at a chosen point of their own work."),
        "corruption": FaultWords("a file was damaged", "Some bytes on the disk of a node were changed or cut off."),
    ]

    static func of(_ kind: String) -> FaultWords? { known[kind] }

    /// Returns a clause with a count, such as `the network was cut 3 times`.
    static func clause(_ kind: String, count: Int) -> String {
        let times =
            switch count {
            case 1: "once"
            case 2: "twice"
            default: "\(Format.count(count)) times"
            }
        return (of(kind)?.clause ?? "the fault “\(kind)” was injected") + " " + times
    }
}

/// Describes the guarantee that each checker verifies.
enum JudgeWords {
    static func promise(_ name: String) -> Markup? { service(name) ?? cluster(name) }

    /// Describes the guarantees to clients.
    private static func service(_ name: String) -> Markup? {
        let linearizable: Markup = Glossary.button(.linearizable)
        let serializable: Markup = Glossary.button(.serializable)
        return switch name {
        case "registers": "Whoever reads a value gets the one that was written last (\(linearizable))."
        case "list-append": "Steps that belong together take effect together (\(serializable))."
        case "set": "What was added stays, and from then on everybody sees it."
        case "counter": "The counter has everything that was added to it, each addition once."
        case "bank": "Moving money neither makes nor loses any, and no account falls below zero."
        case "repeats": "A change that is asked for twice under one key is made once, and answered the same both times."
        case "governance": "A proposal is carried out once at most, and only after enough different people agreed."
        case "claims": "A task has one owner at a time."
        case "expiry": "What was stored for some time is there for that time, and not for longer."
        case "memories": "What was stored is found, and what was deleted stays gone."
        case "restore": "A backup that was made in the middle of trouble brings everything back."
        case "sessions": "Nobody sees their own work vanish or time run backwards, whichever node they ask."
        case "watch": "Whoever watches for changes hears of them in order."
        case "watch-complete": "Whoever watches for changes hears of all of them."
        case "availability": "After a fault, clients get answers again in good time."
        default: nil
        }
    }

    /// Describes the invariants between nodes and the checks of the run itself.
    private static func cluster(_ name: String) -> Markup? {
        switch name {
        case "convergence": "When all is well again, all nodes hold the same."
        case "states": "Nodes that got equally far hold the same."
        case "index-order": "The order that nodes report (\(Glossary.button(.logIndex))) explains every answer."
        case "wire": "What nodes tell each other never contradicts itself."
        case "processes": "No node crashes by itself."
        case "orderly-end": "A node that is asked to end does so."
        case "faults": "What was to be broken was broken, so the other verdicts mean something."
        case "statistics": "Enough was asked and answered for the other verdicts to mean something."
        case "harness": "The test itself worked as it should."
        case "history": "The record of the run is complete and in order."
        default: nil
        }
    }
}
