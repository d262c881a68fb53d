import JSON

/// Leases, which let one agent at a time work on something.
extension MemoryClient {
    /// Acquires a lease, runs `body` while renewing it, and releases it.
    ///
    /// The writes of `body` are guarded by the lease. If a renewal fails, `body` is cancelled before the lease can have
    /// expired.
    /// - Throws: The error of `acquireLease` or of `body`, or `LeaseLost`.
    public nonisolated func withLease<Result: Sendable>(
        _ name: String, ttlSeconds: Int = 15, waitSeconds: Int = 0,
        _ body: @escaping @Sendable (HeldLease) async throws -> Result
    ) async throws -> Result {
        let lease = try await acquireLease(name, ttlSeconds: ttlSeconds, waitSeconds: waitSeconds)
        let outcome = await withThrowingTaskGroup(of: Result.self) { group in
            group.addTask { try await lease.guarding { try await body(lease) } }
            group.addTask { throw await self.keepRenewing(lease) }
            defer { group.cancelAll() }
            return await group.nextResult() ?? .failure(CancellationError())
        }
        if case .failure(let error) = outcome, error is LeaseLost, !Task.isCancelled { throw error }
        // The release has its own task, so that it is also sent after a cancellation. If it fails, the lease expires.
        _ = await Task { try await self.releaseLease(lease.name, token: lease.token) }.result
        try Task.checkCancellation()
        return try outcome.get()
    }

    /// Acquires a lease, waiting in line for at most `waitSeconds`. The place in line survives the failure of a node.
    /// - Parameter idempotencyKey: If nil, the client generates a key.
    /// - Throws: `ClientError.refused` with status 409 if the lease is still taken.
    public nonisolated func acquireLease(
        _ name: String, ttlSeconds: Int, waitSeconds: Int = 0, idempotencyKey: String? = nil
    ) async throws(ClientError) -> HeldLease {
        let body: JSONValue = ["ttl_secs": .count(ttlSeconds), "wait_secs": .count(waitSeconds)]
        let request = Self.leaseRequest(name, "", body, idempotencyKey: idempotencyKey)
        let lease: HeldLease
        if waitSeconds > 0 {
            var patient = options
            let milliseconds = Int64(min(waitSeconds, Int(Int32.max))) * 1_000
            patient.attemptTimeoutMilliseconds += milliseconds
            patient.callTimeoutMilliseconds += milliseconds
            // The place in line outlasts the restart of a single node.
            patient.givesUpWhenNobodyListens = false
            lease = try await leaseOnOwnConnections(request, patient)
        } else {
            lease = try await self.lease(request)
        }
        // After a long wait or a repeated request, only a renewal shows how much of the time to live is left.
        if idempotencyKey == nil, ContinuousClock.now < lease.renewalTime { return lease }
        return try await renewLease(lease.name, token: lease.token)
    }

    /// Restarts the time to live of a lease.
    /// - Parameter ttlSeconds: Nil keeps the length of the time to live.
    /// - Throws: `ClientError.refused` with status 409 if the lease has ended.
    public nonisolated func renewLease(
        _ name: String, token: UInt64, ttlSeconds: Int? = nil
    ) async throws(ClientError) -> HeldLease {
        let body: JSONValue = ["token": .number(token)]
        return try await lease(
            Self.leaseRequest(name, "/renew", body.adding("ttl_secs", ttlSeconds.map { .count($0) })))
    }

    /// Releases a lease.
    /// - Throws: `ClientError.refused` with status 409 if the lease had already ended.
    public nonisolated func releaseLease(_ name: String, token: UInt64) async throws(ClientError) {
        _ = try object(try await send(Self.leaseRequest(name, "/release", ["token": .number(token)])))
    }

    /// Returns the leases that are held or awaited, ordered by name.
    public func leases() async throws(ClientError) -> [LeaseReport] {
        try await document("GET", ClientRequest.leasesPath)["leases"]?.arrayValue?.compactMap(LeaseReport.init) ?? []
    }

    /// Renews a lease until that fails or the task is cancelled. Unless the process is paused, it returns while about a
    /// quarter of the time to live is left.
    public nonisolated func keepRenewing(_ acquired: HeldLease) async -> LeaseLost {
        var lease = acquired
        while true {
            do { try await Task.sleep(until: lease.renewalTime) } catch {
                return LeaseLost(lease: lease, cause: .cancelled)
            }
            switch await renewal(of: lease) {
            case .success(let renewed): lease = renewed
            case .failure(let loss): return loss
            }
        }
    }

    private nonisolated func renewal(of lease: HeldLease) async -> Result<HeldLease, LeaseLost> {
        let late = Result<HeldLease, LeaseLost>.failure(LeaseLost(lease: lease, cause: nil))
        var hurried = options
        hurried.callTimeoutMilliseconds = (lease.abandonTime - .now).milliseconds
        hurried.givesUpWhenNobodyListens = false
        guard hurried.callTimeoutMilliseconds > 0 else { return late }
        let request = Self.leaseRequest(lease.name, "/renew", ["token": .number(lease.token)])
        return await withTaskGroup(of: Result<HeldLease, LeaseLost>.self) { [hurried] group in
            group.addTask {
                do throws(ClientError) { return .success(try await self.leaseOnOwnConnections(request, hurried)) } catch
                {
                    return .failure(LeaseLost(lease: lease, cause: error))
                }
            }
            // A call can outlast its timeout by the time that it took to connect.
            group.addTask {
                do { try await Task.sleep(until: lease.abandonTime + .milliseconds(20)) } catch {
                    return .failure(LeaseLost(lease: lease, cause: .cancelled))
                }
                return late
            }
            defer { group.cancelAll() }
            return await group.next() ?? late
        }
    }

    /// Sends a request that must neither wait behind this client's other calls nor delay them. Closing the connections
    /// afterwards gives up any place in line.
    private nonisolated func leaseOnOwnConnections(
        _ request: ClientRequest, _ options: ClientOptions
    ) async throws(ClientError) -> HeldLease {
        let client = MemoryClient(endpoints: endpoints, options: options, eventLoopGroup: eventLoop)
        defer { Task { await client.disconnect() } }
        return try await client.lease(request)
    }

    private nonisolated func lease(_ request: ClientRequest) async throws(ClientError) -> HeldLease {
        let sentAt = ContinuousClock.now
        let answer = try await send(request)
        guard let lease = HeldLease(try object(answer), sentAt: sentAt) else {
            throw unexpectedResponse(answer, "it is not a lease")
        }
        return lease
    }

    /// The value of `If-Lease` for the current task.
    var leaseCondition: String? {
        let leases = HeldLease.current + (options.ifLease.map { [$0] } ?? [])
        return leases.isEmpty ? nil : leases.joined(separator: ", ")
    }

    private static func leaseRequest(
        _ name: String, _ action: String, _ body: JSONValue, idempotencyKey: String? = nil
    ) -> ClientRequest {
        ClientRequest(
            method: "POST", target: "\(ClientRequest.leasesPath)/\(QueryString.percentEncoded(name))\(action)",
            body: body.encoded(), idempotencyKey: idempotencyKey ?? IdempotencyKey.random())
    }
}

extension ClientRequest {
    static let leasesPath = "/api/v2/leases"
    /// The routes that are sent with POST and get no `If-Lease`: reads, which refuse it, and the calls for leases, which
    /// must work after another lease has ended.
    private static let unguardedPaths = [
        "/api/v1/recall", "/api/v1/check_duplicate", "/api/v1/kg/query", "/api/v1/session/start", leasesPath,
        "/api/v2/read", "/api/v2/spaces", "/api/v2/owners",
    ]

    /// Adds `If-Lease` to a write, if there is a condition.
    package mutating func addLeaseCondition(_ condition: String?) {
        guard let condition, method != "GET", !Self.unguardedPaths.contains(where: target.hasPrefix) else { return }
        // A lease's name never contains `%`, so a condition that is already encoded stays as it is.
        let value = condition.unicodeScalars.map { $0.isASCII ? String($0) : QueryString.percentEncoded(String($0)) }
        headers.append(Header("If-Lease", value.joined()))
    }
}
