import TLS

/// The TLS settings from the command line: this node's certificate files and the rules for accepting clients.
///
/// The flags are checked against each other, but no file is read before the node starts. A private key stays in memory
/// only until it is handed to OpenSSL.
public struct ListenerSecurity: Sendable, Equatable {
    /// The value of `--allow-plain`: which callers may still connect without TLS.
    public enum PlainCallers: String, Sendable, CaseIterable { case nodes, clients, all }

    /// The certificate that is presented to clients.
    public var certificateFile: String
    public var keyFile: String
    public var allowlistFile: String?
    /// The files for TLS between nodes, or nil if nodes connect without TLS.
    var nodeFiles: CertificateFiles?
    var requiresClientCertificate: Bool
    var allowsPlainNodes: Bool
    var allowsPlainClients: Bool

    /// - Returns: Nil if no TLS flag was given, in which case both ports are unencrypted.
    init?(_ flags: ServeFlags) throws(ServeConfiguration.Problem) {
        if flags.certificates == "" { throw .init("--certs must be the path of a directory") }
        nodeFiles = flags.certificates.map(CertificateFiles.init)
        allowlistFile = flags.mtlsAllowlist
        requiresClientCertificate = flags.requiresClientCertificate
        allowsPlainNodes = flags.allowsPlainNodes
        allowsPlainClients = flags.plainCallers == .clients || flags.plainCallers == .all
        if requiresClientCertificate, nodeFiles == nil { throw .init("--require-client-cert requires --certs") }
        if allowsPlainClients, requiresClientCertificate || flags.mtlsAllowlist != nil {
            throw .init(
                "clients without TLS would bypass --mtls-allowlist and --require-client-cert: use --allow-plain nodes"
            )
        }
        switch (flags.tlsCertificate, flags.tlsKey, nodeFiles) {
        case (let certificate?, let key?, _):
            certificateFile = certificate
            keyFile = key
        case (.some, nil, _): throw .init("--tls-cert requires --tls-key")
        case (nil, .some, _): throw .init("--tls-key requires --tls-cert")
        case (nil, nil, let files?):
            certificateFile = files.certificate
            keyFile = files.key
        case (nil, nil, nil):
            if flags.mtlsAllowlist != nil { throw .init("--mtls-allowlist requires --tls-cert") }
            if allowsPlainClients { throw .init("--allow-plain for clients requires --certs or --tls-cert") }
            return nil
        }
    }

    func openForNodes(as node: UInt64, of cluster: String) throws(TLSError) -> ReloadingContext? {
        guard let files = nodeFiles else { return nil }
        return try ReloadingContext(files: [files.certificate, files.key, files.authority]) { () throws(TLSError) in
            try TLSContext.node(files, number: node, cluster: cluster)
        }
    }

    func openForClients(as node: UInt64, of cluster: String) throws(TLSError) -> ReloadingContext {
        var files = [certificateFile, keyFile]
        files += (nodeFiles?.all ?? []).filter { $0 != certificateFile && $0 != keyFile }
        if let allowlistFile { files.append(allowlistFile) }
        return try ReloadingContext(files: files) { () throws(TLSError) in
            // The client port must not accept files that the Raft port rejects.
            if let nodeFiles { _ = try TLSContext.node(nodeFiles, number: node, cluster: cluster) }
            var allowlist: CertificateAllowlist?
            if let allowlistFile { allowlist = try CertificateAllowlist(file: allowlistFile) }
            return try TLSContext.server(
                certificateFile: certificateFile, keyFile: keyFile, allowlist: allowlist,
                authorityFile: nodeFiles?.authority, requiresCertificate: requiresClientCertificate)
        }
    }
}
