import ClusterTools
/// A network of its own for every node, where root allows it: a namespace with one address, joined by a bridge, cut by
/// packet filters. It disturbs what a proxy cannot: the kernel's own connections.
///
/// Only the namespaces and the bridge made here are changed, never the machine's own network.
import Foundation

public struct NetworkNamespaces: Sendable {
    /// Runs a command of the system.
    /// - Returns: what it printed.
    typealias Runner = @Sendable ([String]) async throws(HarnessError) -> String

    public let prefix: String
    public let count: Int
    /// Second and third byte of the addresses.
    private let subnet: String
    private let command: Runner

    private static let system: Runner = { (words: [String]) async throws(HarnessError) -> String in
        try await SystemCommand.run(words)
    }

    /// Why this machine cannot have them; nil when it can.
    public static func problem() async -> String? {
        guard getuid() == 0 else { return "network namespaces need root" }
        return await problem(system)
    }

    /// The same, for root.
    static func problem(_ command: Runner) async -> String? {
        for (tool, version) in [("ip", "-V"), ("nft", "-v")] where await !succeeds([tool, version], command) {
            return "\(tool) is not installed (Debian packages iproute2 and nftables)"
        }
        let probe = "mneme-probe-\(getpid())"
        guard await succeeds(["ip", "netns", "add", probe], command) else {
            return "this system does not allow network namespaces"
        }
        let hasFilter = await succeeds(["ip", "netns", "exec", probe, "nft", "add", "table", "inet", "probe"], command)
        _ = await succeeds(["ip", "netns", "del", probe], command)
        return hasFilter ? nil : "this kernel has no packet filter inside namespaces"
    }

    /// Makes a namespace for each node.
    /// - Throws: when something is refused; what was made until then is removed again.
    public init(count: Int, guardian: Guardian) async throws(HarnessError) {
        try await self.init(count: count, guardian: guardian, command: Self.system)
    }

    init(count: Int, guardian: Guardian, command: @escaping Runner) async throws(HarnessError) {
        self.count = count
        self.command = command
        prefix = "mn\(getpid())"
        subnet = "10.\(100 + Int(getpid()) % 100).\(Int(getpid()) / 100 % 250)"
        do throws(HarnessError) {
            try await make(guardian)
        } catch {
            // Nobody else gets to know them, so nobody else could remove them.
            await remove()
            throw error
        }
    }

    private func make(_ guardian: Guardian) async throws(HarnessError) {
        // The bridge lives in a namespace too, so that removing the namespaces removes everything.
        for name in [hub] + (0..<count).map(name) {
            try guardian.watch(namespace: name)
            try await run(["ip", "netns", "add", name])
            try await run(["ip", "-n", name, "link", "set", "lo", "up"])
        }
        try await run(["ip", "-n", hub, "link", "add", "bridge", "type", "bridge"])
        try await run(["ip", "-n", hub, "link", "set", "bridge", "up"])
        for place in 0..<count {
            try await connect(name(place), interface: "v\(place)", address: address(of: place))
        }
        // The harness itself reaches the nodes through one more pair of interfaces, in the namespace that it runs in.
        let own = "\(prefix)h"
        try await run(["ip", "link", "add", own, "type", "veth", "peer", "name", "harness", "netns", hub])
        try await run(["ip", "addr", "add", "\(subnet).254/24", "dev", own])
        try await run(["ip", "link", "set", own, "up"])
        try await run(["ip", "-n", hub, "link", "set", "harness", "master", "bridge"])
        try await run(["ip", "-n", hub, "link", "set", "harness", "up"])
        for place in 0..<count {
            try await filter(
                place,
                "add table inet chaos; add chain inet chaos input { type filter hook input priority 0; policy accept; }"
            )
        }
    }

    private var hub: String { "\(prefix)-hub" }
    private func name(_ place: Int) -> String { "\(prefix)-n\(place + 1)" }
    public func address(of place: Int) -> String { "\(subnet).\(place + 1)" }

    /// The same command, begun in the namespace of a node; its process id stays the same.
    func inside(_ place: Int, _ launch: NodeProcess.Launch) -> NodeProcess.Launch {
        var launch = launch
        launch.arguments = ["netns", "exec", name(place), launch.executable] + launch.arguments
        launch.executable = "ip"
        return launch
    }

    /// Drops what comes over exactly these links.
    public func cut(_ links: Set<Link>) async throws(HarnessError) {
        for place in 0..<count {
            var rules = "flush chain inet chaos input"
            for link in links.sorted(by: { $0.from < $1.from }) where link.to == place {
                rules += "; add rule inet chaos input ip saddr \(address(of: link.from)) counter drop"
            }
            try await filter(place, rules)
        }
    }

    /// Packets that were dropped on their way to the node since its rules were last set.
    public func droppedPackets(at place: Int) async throws(HarnessError) -> Int {
        let text = try await run(["ip", "netns", "exec", name(place), "nft", "list", "chain", "inet", "chaos", "input"])
        return text.split(separator: "\n").reduce(0) { sum, line in
            let words = line.split(separator: " ")
            guard let place = words.firstIndex(of: "packets"), place + 1 < words.count else { return sum }
            return sum + (Int(words[place + 1]) ?? 0)
        }
    }

    public func remove() async {
        // After a set-up that failed some of it was never there.
        for name in (0..<count).map(name) + [hub] { _ = await Self.succeeds(["ip", "netns", "del", name], command) }
        _ = await Self.succeeds(["ip", "link", "del", "\(prefix)h"], command)
    }

    private func connect(_ name: String, interface: String, address: String) async throws(HarnessError) {
        try await run([
            "ip", "-n", name, "link", "add", "eth0", "type", "veth", "peer", "name", interface, "netns", hub,
        ])
        try await run(["ip", "-n", name, "addr", "add", "\(address)/24", "dev", "eth0"])
        try await run(["ip", "-n", name, "link", "set", "eth0", "up"])
        try await run(["ip", "-n", hub, "link", "set", interface, "master", "bridge"])
        try await run(["ip", "-n", hub, "link", "set", interface, "up"])
    }

    private func filter(_ place: Int, _ rules: String) async throws(HarnessError) {
        try await run(["ip", "netns", "exec", name(place), "nft", rules])
    }

    @discardableResult
    private func run(_ words: [String]) async throws(HarnessError) -> String {
        try await command(words)
    }

    private static func succeeds(_ words: [String], _ command: Runner) async -> Bool {
        do throws(HarnessError) {
            _ = try await command(words)
            return true
        } catch {
            return false
        }
    }
}
