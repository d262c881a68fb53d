import NIOCore

/// Responses that are too large to hold in memory.
extension MemoryClient {
    /// Passes a response to `consume` piece by piece. It comes from the node that answered last, without failover,
    /// because pieces cannot be taken back.
    /// - Parameter consume: Returns false to stop early.
    package nonisolated func download(_ target: String, consume: ([UInt8]) -> Bool) async throws {
        let endpoint = await endpoints[preferred]
        let request = try await prepared(ClientRequest(method: "GET", target: target), for: endpoint)
        let connection = try await HTTPConnection.connect(to: endpoint, on: eventLoop, limits: options.limits).get()
        defer { connection.close() }
        let stream = try await StreamedResponse(request, on: connection)
        var lastActivity = ContinuousClock.now
        var failure: [UInt8] = []
        while ContinuousClock.now < lastActivity + .milliseconds(options.callTimeoutMilliseconds) {
            let chunk = try await stream.next(within: .milliseconds(250))
            try Task.checkCancellation()
            guard var response = chunk.response else { continue }
            let bytes = response.bodyBytes
            if response.status == 200 {
                guard consume(bytes), !chunk.isLast else { return }
                if !bytes.isEmpty { lastActivity = .now }
            } else {
                failure += bytes
                guard chunk.isLast || failure.count > options.limits.responseBytesMax else { continue }
                response.body = ByteBuffer(bytes: failure)
                throw ClientError.refused(
                    endpoint: endpoint, status: response.status, message: ErrorText.message(of: response))
            }
        }
        throw ClientError.unexpectedAnswer(
            endpoint: endpoint, reason: "it stopped sending before the end of its response")
    }
}
