/// Where a streamed answer puts its bytes.
public struct BodyWriter: Sendable {
    /// The event loop copies and encrypts no more than this in one step. With its frame, a piece fits a buffer of 128 KiB.
    private static let pieceBytesMax = (128 << 10) - 16
    private let send: @Sendable (ArraySlice<UInt8>) async throws -> Void

    public init(send: @escaping @Sendable (ArraySlice<UInt8>) async throws -> Void) { self.send = send }

    /// Returns when the socket has taken the bytes, so that a stream is never made faster than it is read.
    /// - Throws: when the client has left.
    public func write(_ bytes: [UInt8]) async throws {
        for start in stride(from: 0, to: bytes.count, by: Self.pieceBytesMax) {
            try await send(bytes[start...].prefix(Self.pieceBytesMax))
        }
    }
}
