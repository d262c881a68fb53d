import ArgumentParser
import Client
import ClusterTools
import JSON
import Posix
import StoreAccess

/// The options of the commands that erase, with their confirmation and their report of progress.
struct ErasureArguments: ParsableArguments {
    /// Stands for several erasures, which then get one line.
    struct Subject {
        let text: String
        let isEmpty: Bool
    }

    /// A member that has not responded to the leader for this long is reported as down.
    private static let silenceMilliseconds: UInt64 = 3_000

    @Flag(name: [.short, .long], help: "Do not ask for confirmation.")
    var yes = false
    @Option(name: .long, help: "Seconds to wait for all nodes to finish.")
    var wait = 600
    @Flag(name: .long, help: "Return once the erasure has started.")
    var noWait = false
    @Option(name: .long, help: ClientArguments.agentHelp)
    var agentId: String?
    @OptionGroup var client: ClientArguments

    var asks: Bool { !yes && SystemText.isTerminal(0) }
    private var isWaiting: Bool { !noWait && wait > 0 }

    func validate() throws {
        try require("--wait", wait, in: 0...86_400, "seconds")
    }

    func connect() async throws -> MemoryClient {
        var options = client.options(agentID: try CallerIdentity.agentID(flag: agentId))
        options.followsV2 = true
        // An erasure scans the store for derived memories. A new attempt at the same node would only begin that again.
        options.attemptTimeoutMilliseconds = options.callTimeoutMilliseconds
        if client.timeout == ClientArguments.defaultTimeout { options.erasureScanMilliseconds = Int64(wait) * 1_000 }
        return MemoryClient(endpoints: try await client.memoryEndpoints(), options: options)
    }

    func confirm(_ question: String) throws { if asks { try ask(question) } }

    /// Reads the answer from standard input, even if that is no terminal.
    func ask(_ question: String) throws {
        Console.error("\(question) This cannot be undone. [y/N]")
        guard let response = readLine()?.lowercased(), ["y", "yes"].contains(response) else {
            throw ToolError("nothing was erased" + (asks ? "" : "; a script needs --yes"))
        }
    }

    /// Waits for erasures that have started and prints their state. It fails if they do not finish in time.
    func follow(_ started: [ErasureReport], _ cluster: MemoryClient, as subject: Subject? = nil) async throws {
        var reports = started
        if isWaiting {
            let start = ContinuousClock.now
            for report in Self.newest(started) { try await waitUntilComplete(report, cluster, since: start) }
            for index in reports.indices { reports[index] = try await cluster.progress(of: reports[index]) }
        }
        if !reports.isEmpty { await show(reports, cluster, isStatus: false, as: subject) }
        if isWaiting, !reports.allSatisfy(\.isComplete) { throw ExitCode(ExitStatus.failure) }
    }

    /// Returns the newest erasure of each shard, preferring an incomplete one. Nodes finish erasures in order.
    private static func newest(_ reports: [ErasureReport]) -> [ErasureReport] {
        Dictionary(grouping: reports) { $0.shard ?? "" }.sorted { $0.key < $1.key }
            .compactMap { $0.value.max { $0.isComplete == $1.isComplete ? $0.number < $1.number : $0.isComplete } }
    }

    private func waitUntilComplete(
        _ report: ErasureReport, _ cluster: MemoryClient, since start: ContinuousClock.Instant
    ) async throws {
        var newest = report
        let progress = ProgressLine()
        defer { progress.finish() }
        var noted: [String] = []
        while !newest.isComplete, ContinuousClock.now < start + .seconds(wait) {
            progress.show(
                "erasing: \(newest.nodes.count(where: \.isDone)) of \(newest.nodes.count) nodes have finished")
            // Most erasures finish before there is anything worth explaining.
            if ContinuousClock.now > start + .seconds(3) {
                let reasons = await reasons(newest, cluster)
                for reason in reasons where !noted.contains(reason) { progress.note(reason) }
                noted = reasons
            }
            try await Task.sleep(for: .milliseconds(250))
            newest = try await cluster.progress(of: newest)
        }
    }

    /// Returns one line for each member, and each other shard, that has not finished.
    private func reasons(_ report: ErasureReport, _ cluster: MemoryClient) async -> [String] {
        // Without the leader's view, a member that is down is described by its own last report.
        let members = try? await cluster.confined(to: report.shard).members(fromLeader: true)
        let shards = report.document.texts("pending_shards").map {
            "shard \($0) has not confirmed that it has no copies; `mneme fleet status` shows if it is down or in a move"
                + (report.nodes.allSatisfy(\.isDone) ? ". If the erasure failed with an error, repeat it" : "")
        }
        let nodes: [String] = report.nodes.filter { !$0.isDone }.map { node in
            guard let members, members.nodeID == members.leaderID, node.id != members.nodeID,
                members.member(node.id)?.lastContactMilliseconds ?? .max >= Self.silenceMilliseconds
            else { return node.detail }
            return "node \(node.id) is down: start it, or remove it with `mneme cluster remove \(node.id)`"
        }
        return nodes + shards
    }

    func show(_ reports: [ErasureReport], _ cluster: MemoryClient, isStatus: Bool, as subject: Subject? = nil) async {
        guard !client.json else {
            let document: JSONValue = [
                "erasures": .array(reports.map { $0.document.adding("shard", $0.shard.map(JSONValue.string)) })
            ]
            return print(document.text)
        }
        if reports.isEmpty { print("nothing has been erased") }
        let state = reports.allSatisfy(\.isComplete) ? "erased" : "erasing"
        if let subject { print("\(subject.isEmpty ? "nothing to erase" : state): \(subject.text)") }
        let erased = Set(reports.map(\.id))
        for report in reports {
            if subject == nil { showState(of: report) }
            showReach(of: report, besides: erased)
        }
        for newest in Self.newest(reports) { await showRemainder(of: newest, cluster, isStatus: isStatus) }
    }

    private func showState(of report: ErasureReport) {
        let number = "\(report.number)" + (report.shard.map { " of shard \($0)" } ?? "")
        print("\(report.isComplete ? "erased" : "erasing"): \(report.id) (erasure \(number), \(report.at))")
        if let count = report.document["records"]?.integerValue {
            let note = count == 0 ? ": nothing matched, so only the traces of deleted ones are removed" : ""
            print("  \(count) live record\(count == 1 ? "" : "s")\(note)")
        }
    }

    private func showReach(of report: ErasureReport, besides erased: Set<String>) {
        for space in report.document["similar_spaces"]?.arrayValue ?? [] {
            print("  not erased: the space '\(space.text)', which has a similar name")
        }
        for id in report.copies { print("  erased with it: \(id), a copy with the same text") }
        for id in report.derived where !erased.contains(id) {
            print("  not erased: \(id), which was derived from it and may contain its text or metadata")
        }
        // The command may also have erased the memory that this erasure made current.
        for line in report.document.warningLines {
            let warning = line.replacing(/[^.]* (\S+) is current again[^.]*\. ?/) {
                erased.contains(String($0.1)) ? "" : $0.0
            }
            if !warning.isEmpty { MemoryOutput.warn(warning) }
        }
    }

    private func showRemainder(of newest: ErasureReport, _ cluster: MemoryClient, isStatus: Bool) async {
        if !newest.isComplete {
            if isStatus || isWaiting { for reason in await reasons(newest, cluster) { print("  \(reason)") } }
            if !isStatus { print("The nodes continue on their own; `mneme erase --status` shows the progress.") }
        }
        for node in newest.nodes {
            for path in node.setAside {
                Console.error(
                    "warning: \(path) on node \(node.id) may still contain the text. `mneme recover` set that "
                        + "directory aside; delete it yourself")
            }
        }
    }
}

extension JSONValue {
    /// The warning of an erasure has a line for each peer.
    var warningLines: [String] { string("warning").unicodeScalars.split(separator: "\n").map(String.init) }
}
