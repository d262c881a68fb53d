import Client
import ClusterTools
import JSON

/// Checks one endpoint using the status that it reports. Absent fields are skipped.
enum NodeChecks {
    /// The largest clock offset that is not reported. The nodes use the same tolerance when they agree on the time.
    private static let clockSecondsMax = 10

    /// - Parameter isExpected: Whether a node should be running at the endpoint.
    static func findings(_ probe: NodeProbe, isExpected: Bool) -> [Finding] {
        switch probe.status {
        case .failure(let error):
            return [requestFailure(error, at: probe.endpoint, isExpected: isExpected)]
        case .success(let report):
            let status = report.document
            let groups: [[Finding]] = [
                [raftStatus(report)], shard(status["shard"]),
                disk(status["storage"], DatabaseContents(probe.contents), isStalled: report.isStorageStalled),
                memory(status["resources"]),
                clock(status["clock"], leadSeconds: probe.clockLeadSeconds),
                keys(status["keys"]), signIn(status["keys"]), transport(report), certificates(status["tls"]),
                ModelChecks.findings(of: probe.model ?? status["model"]),
            ]
            return groups.flatMap(\.self)
        }
    }

    private static func requestFailure(_ error: ClientError, at endpoint: Endpoint, isExpected: Bool) -> Finding {
        switch error {
        case .refused(_, let status, let message) where status == 401 || status == 403:
            return .problem(
                .node, "a node is running, but denied the status request: \(message)",
                "export \(ClientOptions.keyVariable)=KEY, using a key with the monitor permission")
        case .allEndpointsFailed(let failures, _):
            let reason = failures.map(\.reason).joined()
            guard failures.allSatisfy(\.isConnectFailure) else {
                return .problem(
                    .node, reason, "check host, port and --certs; if they are right, read the node's standard error")
            }
            guard !isExpected else {
                return .problem(
                    .node, reason,
                    "start a node there with mneme serve; if one is running, check its --host and any firewalls")
            }
            guard let obstacle = MachineChecks.bindFailure(host: endpoint.host, port: endpoint.port) else {
                return .ok(.port, "no node is running here, and the port is free for mneme serve")
            }
            return .problem(
                .port, "no node responds, and a node could not listen here: \(obstacle)",
                "give mneme serve another --host or --port; \(MachineChecks.portOwnerAdvice(on: endpoint.port))")
        case .unexpectedAnswer(_, let reason) where error.requiresTLS:
            return .problem(.port, reason, "mneme doctor --certs DIR")
        case .unexpectedAnswer(_, let reason):
            let advice =
                """
                use the node's HTTP port, or start the node on another port; \
                \(MachineChecks.portOwnerAdvice(on: endpoint.port))
                """
            return .problem(.port, reason, advice)
        default:
            return .problem(.node, "\(error)", "read the node's standard error")
        }
    }

    private static func raftStatus(_ report: NodeReport) -> Finding {
        guard report.membership != "removed" else {
            return .problem(
                .node, "the node was removed from its cluster", "stop it; to add it again, run mneme serve --join")
        }
        guard !report.isStorageStalled else {
            return .problem(.node, "the node is stalled, so /readyz fails", "see the finding about its disk")
        }
        if report.unreadiness == "no_leader", ReportedHealth([report])?.stalled.isEmpty == false {
            return .problem(
                .node, "too few voters are working, so it cannot accept writes", "see the cluster's finding")
        }
        guard report.leaderID != nil, report.unreadiness != "no_leader" else {
            let others = report.peers.filter { $0.id != report.nodeID }.map { "\($0.id) at \($0.address)" }
            let text = ["the node knows of no leader, so it cannot accept writes"] + report.failedDials
            return .problem(
                .node, text.joined(separator: "; "),
                others.isEmpty
                    ? "read the node's standard error"
                    : """
                    start the other nodes and make sure that they can reach each other: \
                    \(others.joined(separator: ", "))
                    """
            )
        }
        if report.unreadiness == "upgrading" {
            return .problem(
                .node, "the node serves nothing until its store is upgraded",
                "run mneme cluster status to see what it waits for")
        }
        if report.unreadiness == "catching_up" {
            return .warning(
                .node, "the node has not caught up with the leader, so /readyz fails",
                "run mneme cluster status --watch to see whether its lag shrinks")
        }
        let uptime = ProgressEstimate.text(seconds: Int(report.uptimeMilliseconds / 1_000))
        return .ok(.node, "\(report.role) at index \(report.appliedIndex), up for \(uptime)")
    }

    /// Measuring a database's contents reads all of it, so a large one is measured only if its disk needs attention.
    static func needsContents(_ storage: JSONValue?) -> Bool {
        let bytes = storage?["parts"]?["database"]?["bytes"]?.integerValue ?? 0
        return bytes <= 256 << 20 || disk(storage, nil, isStalled: false).contains { $0.level != .ok }
    }

    private static func disk(_ storage: JSONValue?, _ contents: DatabaseContents?, isStalled: Bool) -> [Finding] {
        guard let storage, let free = storage["free_bytes"]?.integerValue else { return [] }
        func bounded(_ value: Int?) -> Int { min(max(0, value ?? 0), 1 << 60) }
        let wanted = bounded(storage["wanted_bytes"]?.integerValue)
        var space = DirectoryChecks.freeSpace(
            freeBytes: bounded(free), dataBytes: bounded(storage["parts"]?["database"]?["bytes"]?.integerValue),
            // A node with free pages in its database accepts writes with less free space.
            wantedBytes: storage["low"]?.boolValue == false ? min(wanted, bounded(free)) : wanted)
        if let contents {
            space.text += "; the database holds \(contents.summary)"
            if let remedy = contents.remedy { space.advice = space.advice.map { "\(remedy); or \($0)" } }
        }
        if let refusal = storage["refusal"]?.stringValue {
            let advice = "remove other files from the volume, or raise its quota; no restart is needed"
            return [.problem(.disk, "the disk refuses new files (\(refusal)), with \(space.text)", advice)]
        }
        // On a full disk, the first problem that the node reports only repeats the `space` finding, so it is dropped.
        let waiting = texts(storage["problems"]).dropFirst(space.level == .problem ? 1 : 0)
        if isStalled, space.level == .ok {
            return waiting.map { .problem(.disk, $0, "check that node's disk and CPU load, and its kernel log") }
        }
        return [space]
            + waiting.map { .warning(.disk, $0, "free disk space on that node; it will resume automatically") }
    }

    private static func memory(_ resources: JSONValue?) -> [Finding] {
        guard let used = resources?["memory_private_bytes"]?.integerValue,
            let limit = resources?["memory_limit_bytes"]?.integerValue
        else { return [] }
        if let warning = resources?["warning"]?.stringValue {
            return [.warning(.memory, warning, "give every node more memory, or choose a model with fewer dimensions")]
        }
        return [.ok(.memory, "the node uses \(used >> 20) of \(limit >> 20) MiB")]
    }

    private static func clock(_ clock: JSONValue?, leadSeconds: Int?) -> [Finding] {
        func words(_ seconds: Int) -> String {
            "\(ProgressEstimate.text(seconds: Int(clamping: seconds.magnitude))) \(seconds > 0 ? "ahead of" : "behind")"
        }
        if clock?["disputed"]?.boolValue == true {
            let text = "no majority of the nodes agrees on the time, so expired memories are not garbage-collected"
            return [.warning(.clock, text, MachineChecks.clockAdvice)]
        }
        let error = (clock?["error_ms"]?.integerValue ?? 0) / 1_000
        if error.magnitude > clockSecondsMax {
            return [
                .warning(.clock, "the node's clock is \(words(error)) the cluster's time", MachineChecks.clockAdvice)
            ]
        }
        guard let leadSeconds else { return [] }
        guard leadSeconds.magnitude > clockSecondsMax else {
            return [.ok(.clock, "the node's clock agrees with this machine's")]
        }
        return [.warning(.clock, "the node's clock is \(words(leadSeconds)) this machine's", MachineChecks.clockAdvice)]
    }

    private static func shard(_ shard: JSONValue?) -> [Finding] {
        guard let problem = shard?["problem"]?.stringValue else { return [] }
        return [.problem(.node, problem, "mneme fleet status, through another shard")]
    }

    private static func keys(_ keys: JSONValue?) -> [Finding] {
        guard let keys, let mode = keys["mode"]?.stringValue else { return [] }
        let isExposed = keys["warning"]?.stringValue != nil
        let open = "the port is reachable from other machines, and any client can read and write without a key"
        switch mode {
        case "required":
            return [.ok(.keys, "every caller needs a key")]
        case "optional":
            let callers = (keys["without_key"]?.arrayValue ?? []).prefix(3).compactMap { $0["address"]?.stringValue }
            let lately = callers.isEmpty ? "" : "; recent callers without a key: \(callers.joined(separator: ", "))"
            let text = (isExposed ? open : "keys exist, but are not required yet") + lately
            return [
                Finding(level: isExposed ? .problem : .warning, check: .keys, text: text, advice: "mneme keys require")
            ]
        default:
            guard isExposed else { return [.ok(.keys, "no keys exist, and the port is not open to the network")] }
            let first = "on the node's machine: mneme keys create --agent NAME --may admin --gradually"
            return [.problem(.keys, open, "\(first); once all clients have keys: mneme keys require")]
        }
    }

    private static func signIn(_ keys: JSONValue?) -> [Finding] {
        func text(_ value: JSONValue?) -> String { value?.stringValue ?? "-" }
        let providers = (keys?["providers"]?.arrayValue ?? []).filter { $0["problem"]?.stringValue != nil }.map {
            Finding(
                level: $0["signing_keys"] == 0 ? .problem : .warning, check: .keys,
                text: "the node cannot get the signing keys of \(text($0["issuer"])): \(text($0["problem"]))",
                advice: "restore its access to the provider; fetched keys last for 24 hours, or until it restarts")
        }
        // Tokens expire in normal use, and anyone can send a bad one, so a refusal is no fault of the node.
        return providers
            + (keys?["refused_tokens"]?.arrayValue ?? []).prefix(3).map {
                Finding.ok(.keys, "\(text($0["reason"])) (from \(text($0["address"])) at \(text($0["last_at"])))")
            }
    }

    private static func transport(_ report: NodeReport) -> [Finding] {
        guard let tls = report.document["tls"], !tls.isNull else { return [] }
        if tls["nodes"] == "optional" || tls["clients"] == "optional" {
            return [
                .warning(
                    .encryption, "the node still accepts connections without TLS",
                    """
                    restart it without --allow-plain once the STILL WITHOUT column of mneme cluster status shows no \
                    connections
                    """
                )
            ]
        }
        let address = report.peers.first { $0.id == report.nodeID }?.address ?? ""
        let isLocal = address.isEmpty || ["127.", "[::1]:", "localhost:"].contains(where: address.hasPrefix)
        guard tls["nodes"] == "off", !isLocal else { return [] }
        return [
            .warning(
                .encryption, "any host that can reach \(address) can impersonate a node; API keys do not prevent this",
                "mneme certs create --nodes HOST,HOST,HOST, and start each node with --certs")
        ]
    }

    private static func certificates(_ tls: JSONValue?) -> [Finding] {
        let shown = (tls?["certificates"]?.arrayValue ?? []).compactMap { certificate in
            certificate["days_left"]?.integerValue.map {
                CertificateChecks.expiry(
                    of: "the certificate for \(certificate["use"]?.stringValue ?? "TLS")", daysLeft: $0)
            }
        }
        return shown
            + texts(tls?["problems"]).map {
                .warning(.certificate, $0, "fix the certificate files; no restart is needed")
            }
    }

    private static func texts(_ list: JSONValue?) -> [String] { (list?.arrayValue ?? []).compactMap(\.stringValue) }
}
