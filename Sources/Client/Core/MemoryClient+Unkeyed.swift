import JSON

/// Sends membership changes, which have no idempotency key.
///
/// A change that a node may have made is never sent again. It is therefore sent only to a node that has just responded
/// to a read-only probe, because a frozen node would execute it whenever it resumes.
extension MemoryClient {
    /// A node may take up to ten seconds to accept a change before its wait for completion starts.
    private static let decisionMilliseconds: Int64 = 12_000
    private static let probe = ClientRequest(method: "GET", target: "/cluster/v1/members")

    /// Sends a change, and fails over to the next endpoint only if the change cannot have taken effect.
    func sendUnkeyed(
        _ method: String, _ target: String, _ body: JSONObject, _ waitMilliseconds: Int64, _ first: Int?
    ) async throws(ClientError) -> Answer {
        let request = ClientRequest(method: method, target: target, body: JSONValue.object(body).encoded())
        let deadline = ContinuousClock.now + .milliseconds(options.callTimeoutMilliseconds)
        let timeout = waitMilliseconds + min(Self.decisionMilliseconds, options.callTimeoutMilliseconds)
        var next = first ?? 0
        var failures: [EndpointFailure] = []
        while true {
            let index = try await race(Self.probe, start: next, until: deadline).index
            switch try await sendWhileProbing(request, index: index, timeoutMilliseconds: timeout) {
            case .answered(let response):
                return Answer(endpoint: endpoints[index], response: response)
            case .failed(let failure, let mayHaveTakenEffect, _, _):
                if mayHaveTakenEffect { throw .changeUnknown(failure) }
                failures = failures.filter { $0.endpoint != failure.endpoint } + [failure]
            }
            next = index + 1
            let pause = options.roundPauseMilliseconds
            guard (deadline - .now).milliseconds > pause + hedgeMilliseconds else {
                throw .allEndpointsFailed(failures, mayHaveTakenEffect: nil)
            }
            do { try await Task.sleep(for: .milliseconds(pause)) } catch { throw .cancelled }
        }
    }

    /// Sends a change while probing the node. The wait for completion may be far longer than the call timeout, but the
    /// attempt fails if a probe gets no response within the call timeout.
    private func sendWhileProbing(
        _ request: ClientRequest, index: Int, timeoutMilliseconds: Int64
    ) async throws(ClientError) -> Attempt {
        let message = try prepared(request, for: endpoints[index])
        let (ends, end) = AsyncStream.makeStream(of: Attempt.self)
        Task {
            end.yield(
                await attempt(
                    request, message, index: index, timeoutMilliseconds: timeoutMilliseconds, isRepeatable: false))
        }
        // The probes need their own connection, or they would queue behind the change.
        var probeOptions = options
        probeOptions.givesUpWhenNobodyListens = false
        let prober = MemoryClient(endpoints: [endpoints[index]], options: probeOptions, eventLoopGroup: eventLoop)
        let silence = Attempt(.timedOut(afterMilliseconds: options.callTimeoutMilliseconds), at: endpoints[index])
        let probing = Task {
            await prober.probeUntilUnresponsive()
            end.yield(silence)
        }
        defer { probing.cancel() }
        for await outcome in ends { return outcome }
        throw .cancelled
    }

    /// Probes the node until it stops responding or the task is cancelled.
    private func probeUntilUnresponsive() async {
        while true {
            do {
                try await Task.sleep(for: .milliseconds(hedgeMilliseconds))
                _ = try await send(Self.probe)
            } catch {
                return
            }
        }
    }
}
