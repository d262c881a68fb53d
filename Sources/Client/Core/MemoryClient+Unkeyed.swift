import JSON

/// Sends changes of the cluster, which have no idempotency key.
///
/// A change that a node may have made is never sent again. So it goes only to a node that has just answered a harmless
/// question: a frozen one would carry it out whenever it wakes up.
extension MemoryClient {
    /// A node decides about a change for up to ten seconds before it begins to wait for the end.
    private static let decisionMilliseconds: Int64 = 12_000
    private static let question = ClientRequest(method: "GET", target: "/cluster/v1/members")

    /// Goes on to the next endpoint only where nothing can have happened.
    func sendUnkeyed(
        _ method: String, _ target: String, _ body: JSONObject, _ waitMilliseconds: Int64, _ first: Int?
    ) async throws(ClientError) -> Answer {
        let request = ClientRequest(method: method, target: target, body: JSONValue.object(body).encoded())
        let deadline = ContinuousClock.now + .milliseconds(options.callTimeoutMilliseconds)
        let timeout = waitMilliseconds + min(Self.decisionMilliseconds, options.callTimeoutMilliseconds)
        var next = first ?? 0
        var failures: [EndpointFailure] = []
        while true {
            let index = try await race(Self.question, start: next, until: deadline).index
            switch try await watched(request, index: index, timeoutMilliseconds: timeout) {
            case .answered(let response):
                return Answer(endpoint: endpoints[index], response: response)
            case .failed(let failure, let mayHaveTakenEffect, _, _):
                if mayHaveTakenEffect { throw .changeUnknown(failure) }
                failures = failures.filter { $0.endpoint != failure.endpoint } + [failure]
            }
            next = index + 1
            let pause = options.roundPauseMilliseconds
            guard (deadline - .now).milliseconds > pause + shareMilliseconds else {
                throw .allEndpointsFailed(failures, mayHaveTakenEffect: nil)
            }
            do { try await Task.sleep(for: .milliseconds(pause)) } catch { throw .cancelled }
        }
    }

    /// A node may wait for the end of a change far longer than the call's time, but must not be silent for that long.
    private func watched(
        _ request: ClientRequest, index: Int, timeoutMilliseconds: Int64
    ) async throws(ClientError) -> Attempt {
        let message = try prepared(request, for: endpoints[index])
        let (ends, end) = AsyncStream.makeStream(of: Attempt.self)
        Task {
            end.yield(
                await attempt(
                    request, message, index: index, timeoutMilliseconds: timeoutMilliseconds, isRepeatable: false))
        }
        // It needs a connection of its own, or its questions would wait behind the change.
        var patient = options
        patient.givesUpWhenNobodyListens = false
        let watcher = MemoryClient(endpoints: [endpoints[index]], options: patient, eventLoopGroup: eventLoop)
        let silence = Attempt(.timedOut(afterMilliseconds: options.callTimeoutMilliseconds), at: endpoints[index])
        let watch = Task {
            await watcher.untilSilent()
            end.yield(silence)
        }
        defer { watch.cancel() }
        for await outcome in ends { return outcome }
        throw .cancelled
    }

    /// It also returns when the task is cancelled.
    private func untilSilent() async {
        while true {
            do {
                try await Task.sleep(for: .milliseconds(shareMilliseconds))
                _ = try await send(Self.question)
            } catch {
                return
            }
        }
    }
}
