import Federation
import Foundation
import HTTPServer
import Logging
import Raft
import RaftTCP
import Retry
import Service
import Synchronization
import TLS
import TextFormats

/// Reloads a node's TLS files when they change, and reports their state in the log, the status and the metrics.
final class CertificateReloader: Sendable {
    private static let pause = Duration.milliseconds(500)
    private static let warningDays: Int64 = 30
    private static let plainClientsMax = 32
    private static let plainClientRetention = Duration.seconds(600)

    let forClients: TLSContext?
    let forNodes: PeerSecurity?
    let forFederation: TLSContext?
    let allowsPlainClients: Bool
    private let watched: [(use: String, files: ReloadingContext)]
    private let logger: Logger
    /// The certificates in use, by purpose. They are cached because finding them verifies signatures, which is too slow
    /// for every status request.
    private let inUse = Mutex<[String: (own: CertificateInfo, firstToExpire: CertificateInfo)]>([:])
    private let plain = Mutex<(requests: Int64, last: [String: ContinuousClock.Instant])>((0, [:]))

    /// Reads all files for the first time.
    init(_ configuration: ServeConfiguration, logger: Logger) throws(TLSError) {
        let security = configuration.security
        let node = configuration.nodeID
        let cluster = configuration.clusterName
        let nodes = try security?.openForNodes(as: node, of: cluster)
        let clients = try security?.openForClients(as: node, of: cluster)
        var federation: ReloadingContext?
        if configuration.federation != nil {
            let peer = configuration.peerCertificates
            let files = [peer.certificateFile, peer.keyFile, peer.caFile].compactMap { $0 }
            federation = try ReloadingContext(files: files) { () throws(TLSError) in try peer.context() }
        }
        let allowsPlainNodes = security?.allowsPlainNodes ?? false
        forNodes = nodes.map { PeerSecurity(context: $0.context, clusterName: cluster, allowsPlain: allowsPlainNodes) }
        forClients = clients?.context
        forFederation = federation?.context
        allowsPlainClients = security?.allowsPlainClients ?? false
        let all: [(String, ReloadingContext?)] = [("nodes", nodes), ("clients", clients), ("federation", federation)]
        watched = all.compactMap { use, files in files.map { (use, $0) } }
        self.logger = logger
        for (use, files) in watched { remember(files, for: use) }
        warn(of: configuration)
    }

    private func warn(of configuration: ServeConfiguration) {
        if allowsPlainClients || forNodes?.allowsPlain == true {
            logger.warning(
                """
                --allow-plain accepts connections without TLS; remove it once `mneme cluster status` lists no such \
                callers
                """
            )
        }
        if let security = configuration.security, security.allowlistFile == nil, !security.requiresClientCertificate {
            logger.warning("TLS without --mtls-allowlist or --require-client-cert: clients need no certificate")
        }
        guard forNodes == nil, let host = configuration.listen?.host else { return }
        guard !host.hasPrefix("127."), host != "::1", host != "localhost" else { return }
        logger.warning(
            """
            any host that can reach the Raft port on \(host) can act as a node; secure it with `mneme certs create` \
            and --certs
            """
        )
    }

    // MARK: Files

    /// Polls the files until the task is cancelled. A warning is logged only when its text changes, so an expiry
    /// warning appears once a day.
    func run() async {
        var logged: [String] = []
        while !watched.isEmpty {
            for (use, files) in watched where files.reloadIfChanged() {
                remember(files, for: use)
                logger.notice("reloaded TLS files for \(use): \(files.files.joined(separator: ", "))")
            }
            for (use, files) in watched where hasRecovered(files, for: use) { remember(files, for: use) }
            let problems = problems
            for problem in problems where !logged.contains(problem) { logger.warning("\(problem)") }
            logged = problems
            guard await Task.pause(for: Self.pause) else { return }
        }
    }

    private func remember(_ files: ReloadingContext, for use: String) {
        let context = files.context.current
        guard let own = context.certificate, let first = context.firstToExpire(at: Self.now) else { return }
        inUse.withLock { $0[use] = (own, first) }
    }

    /// Whether an expired CA has a renewal in the same files that has become valid since.
    private func hasRecovered(_ files: ReloadingContext, for use: String) -> Bool {
        guard let first = inUse.withLock({ $0[use]?.firstToExpire }), first.notAfter < Self.now else { return false }
        return files.context.current.hasValidDates(at: Self.now)
    }

    private static var now: Int64 { Int64(time(nil)) }

    private var problems: [String] {
        var found: Set<String> = []
        for (use, files) in watched {
            if let problem = files.problem { found.insert("still using the previous TLS files: \(problem)") }
            guard let (own, first) = inUse.withLock({ $0[use] }) else { continue }
            let name = "TLS cert \(files.files[0])"
            let days = Self.daysLeft(first)
            if let lapse = own.validityProblem {
                found.insert("\(name) \(lapse)")
            } else if days < Self.warningDays {
                let end = first.validityProblem ?? "expires in \(days) days, at \(CertificateInfo.date(first.notAfter))"
                found.insert("\(first == own ? "" : "a CA certificate of ")\(name) \(end); see `mneme certs renew`")
            }
        }
        return found.sorted()
    }

    private static func daysLeft(_ certificate: CertificateInfo) -> Int64 {
        Int64(((Double(certificate.notAfter) - Date().timeIntervalSince1970) / 86_400).rounded(.down))
    }

    // MARK: Reports

    /// Whether clients or other nodes would refuse this node's certificate, or that of its CA, as expired.
    var hasExpired: Bool {
        inUse.withLock { $0.contains { $0.key != "federation" && Self.daysLeft($0.value.firstToExpire) < 0 } }
    }

    /// Records a client that still connects without TLS.
    func recordPlainClient(_ source: RequestSource) {
        guard allowsPlainClients, !source.isEncrypted, let address = source.address else { return }
        plain.withLock { plain in
            plain.requests += 1
            plain.last[address] = .now
            if plain.last.count > Self.plainClientsMax, let oldest = plain.last.min(by: { $0.value < $1.value }) {
                plain.last[oldest.key] = nil
            }
        }
    }

    /// - Returns: Nil if the node has no certificates.
    func report(_ transport: TCPTransport, _ configuration: Configuration) async -> TransportReport? {
        var report = TransportReport()
        report.certificates = inUse.withLock { $0 }.sorted { $0.key < $1.key }.map { use, info in
            TransportReport.Certificate(
                use: use, fingerprint: info.own.fingerprint,
                expiresAt: CertificateInfo.date(info.firstToExpire.notAfter),
                daysLeft: Self.daysLeft(info.firstToExpire))
        }
        report.problems = problems
        guard !report.certificates.isEmpty || !report.problems.isEmpty else { return nil }
        if let forNodes { report.nodes = forNodes.allowsPlain ? .optional : .required }
        if forClients != nil { report.clients = allowsPlainClients ? .optional : .required }
        let now = ContinuousClock.now
        for (address, last) in plain.withLock({ $0.last }) where now - last < Self.plainClientRetention {
            report.plainClients[address] = (now - last).components.seconds
        }
        // This fails only if the transport has stopped, and then there are no peers to report.
        for peer in (try? await transport.statistics) ?? [] {
            if peer.isPlain { report.plainNodes.append(peer.node.rawValue) }
            // A removed node is still dialed for some seconds, and its replacement may answer at the same address.
            if configuration.wasRemoved(peer.node) { continue }
            // A peer that is down says nothing about certificates. The cluster's health reports it.
            guard forNodes != nil, !peer.isConnected, !peer.isUnreachable, let problem = peer.dialProblem else {
                continue
            }
            report.problems.append("no connection to node \(peer.node.rawValue): \(problem)")
        }
        return report
    }

    func metricsText(_ transport: TCPTransport, _ configuration: Configuration) async -> String {
        guard let report = await report(transport, configuration) else { return "" }
        var text = PrometheusText(prefix: "mneme_tls_", labels: [("node", "\(transport.nodeID.rawValue)")])
        func gauge(_ name: String, _ help: String, _ samples: [(use: String, value: Int64)]) {
            text.family(name, .gauge, help)
            for (use, value) in samples { text.sample(name, labels: [("use", use)], value) }
        }
        gauge(
            "certificate_expiry_days", "Whole days until the certificate in use, or its CA certificate, expires.",
            report.certificates.map { ($0.use, $0.daysLeft) })
        gauge(
            "certificate_expiry_timestamp_seconds",
            "Unix time at which the certificate in use, or its CA certificate, expires.",
            inUse.withLock { $0 }.sorted { $0.key < $1.key }.map { ($0.key, $0.value.firstToExpire.notAfter) })
        gauge(
            "files_refused", "1 while changed TLS files are invalid and the previous ones remain in use.",
            watched.map { ($0.use, $0.files.problem == nil ? 0 : 1) })
        text.metric("plain_nodes", .gauge, "Peers connected without TLS.", report.plainNodes.count)
        text.metric(
            "plain_requests_total", .counter, "Requests without TLS accepted because of --allow-plain.",
            plain.withLock { $0.requests })
        return text.string
    }
}
