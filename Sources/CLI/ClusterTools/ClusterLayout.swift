import Client
import Foundation
import Posix

/// The IDs, ports, directories and command lines of the nodes of a local cluster.
///
/// All of these are chosen before any process starts.
public struct ClusterLayout: Hashable, Sendable {
    /// The ID, ports and paths of one node.
    public struct Member: Hashable, Sendable {
        public var id: UInt64
        public var httpPort: Int
        public var raftPort: Int
        /// The directory that contains the node's data directory and its log file.
        public var directory: String
        /// The node's certificate directory and the trust settings for its clients. Both are nil without TLS.
        public var certificates: String?
        public var trust: ClientTrust?
        public var endpoint: Endpoint { Endpoint(host: "127.0.0.1", port: httpPort, trust: trust) }
        public var dataDirectory: String { directory + "/data" }
        public var logPath: String { directory + "/node.log" }
    }
    /// The distance from a node's HTTP port to its Raft port when a base port is given.
    public static let raftPortOffset = 100

    /// The initial members, followed by the nodes that join later.
    public var members: [Member]
    /// The number of members that bootstrap the cluster.
    public var initialMemberCount: Int
    public var clusterID: String
    public var directory: String
    /// Extra arguments for `mneme serve`, passed to every member.
    public var serveArguments: [String] = []

    public var endpoints: [Endpoint] { members.map(\.endpoint) }
    public var initialMembers: ArraySlice<Member> { members.prefix(initialMemberCount) }

    /// Assigns an ID, two ports and a directory to each node.
    /// - Parameters:
    ///   - nodes: The number of initial members, 1…9.
    ///   - joiners: The number of extra nodes that can be started later to join, 0…9. Their IDs match those that the
    ///     cluster assigns if they join in order.
    ///   - basePort: The HTTP port of node 1; the other nodes use the following ports. Nil picks any free ports.
    /// - Throws: `ToolError` naming the port that is in use.
    public init(
        nodes: Int, joiners: Int = 0, directory: String, clusterID: String, basePort: Int?
    ) throws(ToolError) {
        precondition((1...9).contains(nodes), "a local cluster must have 1 to 9 initial members")
        precondition((0...9).contains(joiners), "a local cluster can have at most 9 joining nodes")
        let ports = try ClusterLayout.ports(nodes: nodes + joiners, basePort: basePort)
        self.directory = directory
        self.clusterID = clusterID
        initialMemberCount = nodes
        members = (0..<nodes + joiners).map { index in
            Member(
                id: UInt64(index + 1), httpPort: ports.http[index], raftPort: ports.raft[index],
                directory: "\(directory)/node-\(index + 1)")
        }
    }

    private static func ports(
        nodes: Int, basePort: Int?
    ) throws(ToolError) -> (http: [Int], raft: [Int]) {
        guard let basePort else {
            let free = try LoopbackPorts.free(2 * nodes)
            return (Array(free[..<nodes]), Array(free[nodes...]))
        }
        guard basePort >= 1, basePort + raftPortOffset + nodes - 1 <= 65_535 else {
            let portMax = 65_535 - raftPortOffset - nodes + 1
            throw ToolError("the base port must be 1 to \(portMax) (got \(basePort))")
        }
        let http = (0..<nodes).map { basePort + $0 }
        let raft = http.map { $0 + raftPortOffset }
        for port in http + raft where !LoopbackPorts.isFree(port) {
            throw ToolError(
                "port \(port) on 127.0.0.1 is in use; stop the process that listens on it or choose another base port")
        }
        return (http, raft)
    }

    /// Returns the `mneme` arguments that start an initial member, or that restart a joined node, which reads its
    /// cluster settings from its data directory.
    public func arguments(for member: Member) -> [String] {
        guard initialMembers.contains(member) else { return commonArguments(for: member) }
        var words = ["--node-id", "\(member.id)", "--cluster-id", clusterID]
        for peer in initialMembers { words += ["--peer", "\(peer.id)=127.0.0.1:\(peer.raftPort)"] }
        return commonArguments(for: member) + words
    }

    /// Returns the `mneme` arguments that make this member join a running cluster.
    /// - Parameter replaced: The voter to remove as soon as this member becomes a voter.
    public func arguments(for member: Member, joining endpoints: [Endpoint], replacing replaced: UInt64?) -> [String] {
        let through = endpoints.map(\.url).joined(separator: ",")
        var words = ["--join", through]
        if let replaced { words += ["--replaces", "\(replaced)"] }
        return commonArguments(for: member) + words
    }

    private func commonArguments(for member: Member) -> [String] {
        let tls: [String] = member.certificates.map { ["--certs", $0] } ?? []
        return [
            "serve", "--data-dir", member.dataDirectory, "--host", "127.0.0.1", "--port", "\(member.httpPort)",
            "--raft-port", "\(member.raftPort)", "--exit-with-parent",
        ] + tls + serveArguments
    }

    /// Enables TLS on all members, and creates any certificates that are missing from the directory at `path`.
    public mutating func useCertificates(in path: String) throws(ToolError) {
        let folder = CertificateFolder(path: URL(fileURLWithPath: path).standardized.path)
        let holders: [CertificateFolder.Holder] = members.map { .node($0.id) } + [.admin]
        let missing = holders.filter { !folder.has($0) }
        if !missing.isEmpty { try folder.create(missing) }
        for index in members.indices {
            members[index].certificates = folder.files(of: holders[index]).directory
            members[index].trust = .directory(folder.files(of: .admin).directory)
        }
    }

    /// Creates the members' directories.
    /// - Throws: If they cannot be created, or if the directory already holds a cluster of a different size.
    public func prepareDirectories() throws(ToolError) {
        let files = FileManager.default
        var found = 0
        while files.fileExists(atPath: "\(directory)/node-\(found + 1)") { found += 1 }
        guard found == 0 || found == members.count else {
            throw ToolError(
                "\(directory) holds a cluster of \(found) nodes, not \(members.count); "
                    + "use --nodes \(found) or another directory")
        }
        try GitExclusion.createDirectory(directory)
        for member in members { try GitExclusion.createDirectory(member.directory) }
    }
}
