/// The destination for the bytes of a streamed response.
public struct BodyWriter: Sendable {
    /// The most that the event loop copies and encrypts in one step. With its framing, a chunk fits a 128 KiB buffer.
    private static let chunkBytesMax = (128 << 10) - 16
    private let send: @Sendable (ArraySlice<UInt8>) async throws -> Void

    public init(send: @escaping @Sendable (ArraySlice<UInt8>) async throws -> Void) { self.send = send }

    /// Returns once the socket has accepted the bytes, so that a stream is never produced faster than it is read.
    /// - Throws: If the client has disconnected.
    public func write(_ bytes: [UInt8]) async throws {
        for start in stride(from: 0, to: bytes.count, by: Self.chunkBytesMax) {
            try await send(bytes[start...].prefix(Self.chunkBytesMax))
        }
    }
}
