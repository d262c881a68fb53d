import TLS

/// With what a node proves who it is, and whom it lets in: the files that the command line names.
///
/// The flags are checked against each other, but no file is read before the node starts. A key is kept only as long as
/// it takes to hand it to OpenSSL.
public struct ListenerSecurity: Sendable, Equatable {
    public enum PlainCallers: String, Sendable, CaseIterable { case nodes, clients, all }

    /// What clients are shown.
    public var certificateFile: String
    public var keyFile: String
    public var allowlistFile: String?
    /// nil: the nodes speak no TLS with each other.
    var nodeFiles: CertificateFiles?
    var requiresClientCertificate: Bool
    var allowsPlainNodes: Bool
    var allowsPlainClients: Bool

    /// - Returns: nil when no flag was given: both ports are then plain.
    init?(_ flags: ServeFlags) throws(ServeConfiguration.Problem) {
        if flags.certificates == "" { throw .init("--certs must name a directory") }
        nodeFiles = flags.certificates.map(CertificateFiles.init)
        allowlistFile = flags.mtlsAllowlist
        requiresClientCertificate = flags.requiresClientCertificate
        allowsPlainNodes = flags.plainCallers == .nodes || flags.plainCallers == .all
        allowsPlainClients = flags.plainCallers == .clients || flags.plainCallers == .all
        if requiresClientCertificate, nodeFiles == nil { throw .init("--require-client-cert requires --certs") }
        if allowsPlainClients, requiresClientCertificate || flags.mtlsAllowlist != nil {
            throw .init(
                "clients without TLS would get past --mtls-allowlist and --require-client-cert: use --allow-plain nodes"
            )
        }
        switch (flags.tlsCertificate, flags.tlsKey, nodeFiles) {
        case (let certificate?, let key?, _): (certificateFile, keyFile) = (certificate, key)
        case (.some, nil, _): throw .init("--tls-cert requires --tls-key")
        case (nil, .some, _): throw .init("--tls-key requires --tls-cert")
        case (nil, nil, let files?): (certificateFile, keyFile) = (files.certificate, files.key)
        case (nil, nil, nil):
            if flags.mtlsAllowlist != nil { throw .init("--mtls-allowlist requires --tls-cert") }
            if flags.plainCallers != nil { throw .init("--allow-plain requires --certs or --tls-cert") }
            return nil
        }
    }

    func openForNodes(as node: UInt64, of cluster: String) throws(TLSError) -> WatchedContext? {
        guard let files = nodeFiles else { return nil }
        return try WatchedContext(files: [files.certificate, files.key, files.authority]) { () throws(TLSError) in
            try TLSContext.node(files, number: node, cluster: cluster)
        }
    }

    func openForClients(as node: UInt64, of cluster: String) throws(TLSError) -> WatchedContext {
        var files = [certificateFile, keyFile]
        files += (nodeFiles?.all ?? []).filter { $0 != certificateFile && $0 != keyFile }
        if let allowlistFile { files.append(allowlistFile) }
        return try WatchedContext(files: files) { () throws(TLSError) in
            // Files that the port for nodes refuses must not be taken by the port for clients.
            if let nodeFiles { _ = try TLSContext.node(nodeFiles, number: node, cluster: cluster) }
            var allowlist: CertificateAllowlist?
            if let allowlistFile { allowlist = try CertificateAllowlist(file: allowlistFile) }
            return try TLSContext.server(
                certificateFile: certificateFile, keyFile: keyFile, allowlist: allowlist,
                authorityFile: nodeFiles?.authority, requiresCertificate: requiresClientCertificate)
        }
    }
}
