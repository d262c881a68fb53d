import ClusterTools
import Foundation

/// Gives every node its own network namespace with one address, joined by a bridge and partitioned by packet filters.
///
/// This requires root. Unlike the proxy, it disrupts the kernel's own connections between the nodes. Only the
/// namespaces and the bridge created here are changed, never the host's existing network.
public struct NetworkNamespaces: Sendable {
    /// Runs a system command and returns its output.
    typealias Runner = @Sendable ([String]) async throws(HarnessError) -> String

    public let prefix: String
    public let count: Int
    /// The first three bytes of the nodes' addresses.
    private let subnet: String
    private let command: Runner

    private static let system: Runner = { (words: [String]) async throws(HarnessError) -> String in
        try await SystemCommand.run(words)
    }

    /// Returns the reason why this machine cannot use network namespaces, or nil if it can.
    public static func unavailableReason() async -> String? {
        guard getuid() == 0 else { return "network namespaces need root" }
        return await unavailableReason(system)
    }

    /// Checks the prerequisites other than being root.
    static func unavailableReason(_ command: Runner) async -> String? {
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

    /// Creates a namespace for each node.
    /// - Throws: If a command fails. Everything created up to that point is removed.
    public init(count: Int, guardian: CleanupGuardian) async throws(HarnessError) {
        try await self.init(count: count, guardian: guardian, command: Self.system)
    }

    init(count: Int, guardian: CleanupGuardian, command: @escaping Runner) async throws(HarnessError) {
        self.count = count
        self.command = command
        prefix = "mn\(getpid())"
        subnet = "10.\(100 + Int(getpid()) % 100).\(Int(getpid()) / 100 % 250)"
        do throws(HarnessError) {
            try await make(guardian)
        } catch {
            // The caller never gets this value, so it could not remove the namespaces itself.
            await remove()
            throw error
        }
    }

    private func make(_ guardian: CleanupGuardian) async throws(HarnessError) {
        // The bridge is in a namespace too, so that removing the namespaces removes everything.
        for name in [hub] + (0..<count).map(name) {
            try guardian.track(namespace: name)
            try await run(["ip", "netns", "add", name])
            try await run(["ip", "-n", name, "link", "set", "lo", "up"])
        }
        try await run(["ip", "-n", hub, "link", "add", "bridge", "type", "bridge"])
        try await run(["ip", "-n", hub, "link", "set", "bridge", "up"])
        for nodeIndex in 0..<count {
            try await connect(name(nodeIndex), interface: "v\(nodeIndex)", address: address(of: nodeIndex))
        }
        // The harness reaches the nodes from its own namespace through one more veth pair.
        let own = "\(prefix)h"
        try await run(["ip", "link", "add", own, "type", "veth", "peer", "name", "harness", "netns", hub])
        try await run(["ip", "addr", "add", "\(subnet).254/24", "dev", own])
        try await run(["ip", "link", "set", own, "up"])
        try await run(["ip", "-n", hub, "link", "set", "harness", "master", "bridge"])
        try await run(["ip", "-n", hub, "link", "set", "harness", "up"])
        for nodeIndex in 0..<count {
            try await filter(
                nodeIndex,
                "add table inet chaos; add chain inet chaos input { type filter hook input priority 0; policy accept; }"
            )
        }
    }

    private var hub: String { "\(prefix)-hub" }
    private func name(_ nodeIndex: Int) -> String { "\(prefix)-n\(nodeIndex + 1)" }
    public func address(of nodeIndex: Int) -> String { "\(subnet).\(nodeIndex + 1)" }

    /// Wraps a launch so that it runs in the node's namespace. `ip netns exec` keeps the process id.
    func inside(_ nodeIndex: Int, _ launch: NodeProcess.Launch) -> NodeProcess.Launch {
        var launch = launch
        launch.arguments = ["netns", "exec", name(nodeIndex), launch.executable] + launch.arguments
        launch.executable = "ip"
        return launch
    }

    /// Drops the packets on exactly these links, and heals all others.
    public func cut(_ links: Set<Link>) async throws(HarnessError) {
        for nodeIndex in 0..<count {
            var rules = "flush chain inet chaos input"
            for link in links.sorted(by: { $0.from < $1.from }) where link.to == nodeIndex {
                rules += "; add rule inet chaos input ip saddr \(address(of: link.from)) counter drop"
            }
            try await filter(nodeIndex, rules)
        }
    }

    /// Returns the number of packets to this node that were dropped since its rules were last set.
    public func droppedPackets(at nodeIndex: Int) async throws(HarnessError) -> Int {
        let text = try await run([
            "ip", "netns", "exec", name(nodeIndex), "nft", "list", "chain", "inet", "chaos", "input",
        ])
        return text.split(separator: "\n").reduce(0) { sum, line in
            let words = line.split(separator: " ")
            guard let position = words.firstIndex(of: "packets"), position + 1 < words.count else { return sum }
            return sum + (Int(words[position + 1]) ?? 0)
        }
    }

    /// Deletes the namespaces and the harness's interface, ignoring errors.
    public func remove() async {
        // After a failed setup, some of these were never created.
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

    private func filter(_ nodeIndex: Int, _ rules: String) async throws(HarnessError) {
        try await run(["ip", "netns", "exec", name(nodeIndex), "nft", rules])
    }

    @discardableResult
    private func run(_ arguments: [String]) async throws(HarnessError) -> String {
        try await command(arguments)
    }

    private static func succeeds(_ arguments: [String], _ command: Runner) async -> Bool {
        do throws(HarnessError) {
            _ = try await command(arguments)
            return true
        } catch {
            return false
        }
    }
}
