import Client
import ClusterTools
import JSON

/// One endpoint, judged by its own status. A field that an earlier build does not send is passed over.
enum NodeChecks {
    /// Beyond this the nodes no longer count a clock as agreeing.
    private static let clockSecondsMax = 10

    /// - Parameter isExpected: whether a node should be running there.
    static func findings(_ visit: NodeVisit, isExpected: Bool) -> [Finding] {
        switch visit.status {
        case .failure(let error):
            return [unanswered(error, at: visit.endpoint, isExpected: isExpected)]
        case .success(let report):
            let status = report.document
            let groups: [[Finding]] = [
                [standing(report)], disk(status["storage"]),
                clock(status["clock"], leadSeconds: visit.clockLeadSeconds),
                keys(status["keys"]), transport(report), certificates(status["tls"]),
            ]
            return groups.flatMap(\.self)
        }
    }

    private static func unanswered(_ error: ClientError, at endpoint: Endpoint, isExpected: Bool) -> Finding {
        switch error {
        case .refused(_, let status, let message) where status == 401 || status == 403:
            return .problem(
                .node, "a node runs, and shows nothing to this caller: \(message)",
                "export \(ClientOptions.keyVariable)=KEY, with a key that may monitor")
        case .allEndpointsFailed(let failures, _):
            let reason = failures.map(\.reason).joined()
            guard failures.allSatisfy(\.isConnectFailure) else {
                return .problem(
                    .node, reason, "check host, port and --certs; if they are right, read the node's standard error")
            }
            guard !isExpected else {
                return .problem(.node, reason, "start the node there with mneme serve; check its --host, and firewalls")
            }
            guard let obstacle = MachineChecks.obstacle(host: endpoint.host, port: endpoint.port) else {
                return .ok(.port, "no node runs here, and the port is free for mneme serve")
            }
            return .problem(
                .port, "no node answers, and none could listen here: \(obstacle)",
                "give mneme serve another --host or --port; \(MachineChecks.whoListens(on: endpoint.port))")
        case .unexpectedAnswer(_, let reason):
            let advice = "name the node's HTTP port, or give it another; \(MachineChecks.whoListens(on: endpoint.port))"
            return .problem(.port, reason, advice)
        case .tlsRequired:
            return .problem(.port, ClientError.tlsAdvice, "mneme doctor --certs DIR")
        default:
            return .problem(.node, "\(error)", "read the node's standard error")
        }
    }

    private static func standing(_ report: NodeReport) -> Finding {
        guard report.membership != "removed" else {
            return .problem(.node, "it was removed from its cluster", "stop it; it comes back by mneme serve --join")
        }
        guard report.leaderID != nil else {
            let others = report.peers.filter { $0.id != report.nodeID }.map { "\($0.id) at \($0.address)" }
            return .problem(
                .node, "it knows no leader, so it takes no writes",
                others.isEmpty
                    ? "read the node's standard error"
                    : "start the other nodes, and let them reach each other: \(others.joined(separator: ", "))")
        }
        let uptime = ProgressEstimate.text(seconds: Int(report.uptimeMilliseconds / 1_000))
        return .ok(.node, "\(report.role) at index \(report.appliedIndex), up for \(uptime)")
    }

    private static func disk(_ storage: JSONValue?) -> [Finding] {
        guard let storage, let free = storage["free_bytes"]?.integerValue else { return [] }
        func bounded(_ value: Int?) -> Int { min(max(0, value ?? 0), 1 << 60) }
        let room = DirectoryChecks.room(
            freeBytes: bounded(free), dataBytes: bounded(storage["parts"]?["database"]?["bytes"]?.integerValue),
            wantedBytes: bounded(storage["wanted_bytes"]?.integerValue))
        // The first of a full disk's problems is that it is full.
        let waiting = texts(storage["problems"]).dropFirst(room.level == .problem ? 1 : 0)
        return [room] + waiting.map { .warning(.disk, $0, "make room on that node; it goes on by itself") }
    }

    private static func clock(_ clock: JSONValue?, leadSeconds: Int?) -> [Finding] {
        func words(_ seconds: Int) -> String {
            "\(ProgressEstimate.text(seconds: Int(clamping: seconds.magnitude))) \(seconds > 0 ? "ahead of" : "behind")"
        }
        if clock?["disputed"]?.boolValue == true {
            let text = "no majority of the nodes agrees on the time, so nothing that has expired is collected"
            return [.warning(.clock, text, MachineChecks.clockAdvice)]
        }
        let error = (clock?["error_ms"]?.integerValue ?? 0) / 1_000
        if error.magnitude > clockSecondsMax {
            return [.warning(.clock, "it is \(words(error)) the cluster's time", MachineChecks.clockAdvice)]
        }
        guard let leadSeconds else { return [] }
        guard leadSeconds.magnitude > clockSecondsMax else { return [.ok(.clock, "it agrees with this machine's")] }
        return [.warning(.clock, "it is \(words(leadSeconds)) this machine's", MachineChecks.clockAdvice)]
    }

    private static func keys(_ keys: JSONValue?) -> [Finding] {
        guard let keys, let mode = keys["mode"]?.stringValue else { return [] }
        let isExposed = keys["warning"]?.stringValue != nil
        let open = "its port is open beyond loopback, and everybody who reaches it may read and write"
        switch mode {
        case "required":
            return [.ok(.keys, "every caller needs a key")]
        case "optional":
            let callers = (keys["without_key"]?.arrayValue ?? []).prefix(3).compactMap { $0["address"]?.stringValue }
            let lately = callers.isEmpty ? "" : "; lately without a key: \(callers.joined(separator: ", "))"
            let text = (isExposed ? open : "keys exist, but are not required yet") + lately
            return [
                Finding(level: isExposed ? .problem : .warning, check: .keys, text: text, advice: "mneme keys require")
            ]
        default:
            guard isExposed else { return [.ok(.keys, "none are made, and the port is not open to the network")] }
            let first = "on the node's machine: mneme keys create --agent NAME --may admin --gradually"
            return [.problem(.keys, open, "\(first); once all clients have keys: mneme keys require")]
        }
    }

    private static func transport(_ report: NodeReport) -> [Finding] {
        guard let tls = report.document["tls"], !tls.isNull else { return [] }
        if tls["nodes"] == "optional" || tls["clients"] == "optional" {
            return [
                .warning(
                    .encryption, "it still takes connections without TLS",
                    "restart it without --allow-plain, once mneme cluster status lists nobody under STILL WITHOUT")
            ]
        }
        let address = report.peers.first { $0.id == report.nodeID }?.address ?? ""
        let isLocal = address.isEmpty || ["127.", "[::1]:", "localhost:"].contains(where: address.hasPrefix)
        guard tls["nodes"] == "off", !isLocal else { return [] }
        return [
            .warning(
                .encryption, "whoever reaches \(address) can pose as a node, which keys do not prevent",
                "mneme certs create --nodes HOST,HOST,HOST, and start each node with --certs")
        ]
    }

    private static func certificates(_ tls: JSONValue?) -> [Finding] {
        let shown = (tls?["certificates"]?.arrayValue ?? []).compactMap { certificate in
            certificate["days_left"]?.integerValue.map {
                CertificateChecks.expiry(of: "the one for \(certificate["use"]?.stringValue ?? "TLS")", daysLeft: $0)
            }
        }
        return shown
            + texts(tls?["problems"]).map { .warning(.certificate, $0, "put the files right; no restart is needed") }
    }

    private static func texts(_ list: JSONValue?) -> [String] { (list?.arrayValue ?? []).compactMap(\.stringValue) }
}
