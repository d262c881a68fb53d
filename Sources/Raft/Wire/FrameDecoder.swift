/// Splits a byte stream into frames, regardless of how the reads are fragmented.
///
/// Complete frames are delivered from the caller's memory without copying, and at most one partial frame is buffered.
/// Memory grows only with the bytes received, never with the length in a header. Decoding stops after an error, because
/// the frame boundaries can no longer be trusted.
public struct FrameDecoder {
    /// The largest buffer retained between frames, so that one large frame does not hold memory indefinitely.
    private static let retainedCapacityBytes = 1 << 18

    private let bodyBytesMax: Int
    private var unfinished: [UInt8] = []
    private var failure: WireError?

    /// - Parameter bodyBytesMax: largest body accepted, in bytes.
    public init(bodyBytesMax: Int = Frame.defaultBodyBytesMax) { self.bodyBytesMax = bodyBytesMax }

    /// The number of buffered bytes of an incomplete frame.
    public var unfinishedBytes: Int { unfinished.count }

    /// Takes the next bytes of the stream and hands each complete, verified body to `deliver`.
    ///
    /// - Parameters:
    ///   - input: the next bytes of the stream. It may be empty.
    /// - Throws: the first error in the stream or from `deliver`. Every later call throws the same error.
    public mutating func feed(
        _ input: UnsafeRawBufferPointer, deliver: (UnsafeRawBufferPointer) throws(WireError) -> Void
    ) throws(WireError) {
        if let failure { throw failure }
        do throws(WireError) {
            try consume(input, deliver: deliver)
        } catch {
            failure = error
            unfinished = []
            throw error
        }
    }

    private mutating func consume(
        _ input: UnsafeRawBufferPointer, deliver: (UnsafeRawBufferPointer) throws(WireError) -> Void
    ) throws(WireError) {
        var rest = input
        if !unfinished.isEmpty {
            guard try completeUnfinished(from: &rest, deliver: deliver) else { return }
        }
        while rest.count >= Frame.headerBytes {
            let total = Frame.headerBytes + (try Frame.bodyBytes(header: rest, bodyBytesMax: bodyBytesMax))
            guard rest.count >= total else { break }
            let frame = UnsafeRawBufferPointer(rebasing: rest[..<total])
            rest = UnsafeRawBufferPointer(rebasing: rest[total...])
            try deliver(try Frame.verifiedBody(frame))
        }
        unfinished.append(contentsOf: rest)
    }

    /// Moves bytes from `input` to the unfinished frame; true when that frame is complete and delivered.
    private mutating func completeUnfinished(
        from input: inout UnsafeRawBufferPointer, deliver: (UnsafeRawBufferPointer) throws(WireError) -> Void
    ) throws(WireError) -> Bool {
        if unfinished.count < Frame.headerBytes {
            take(Frame.headerBytes - unfinished.count, from: &input)
            guard unfinished.count >= Frame.headerBytes else { return false }
        }
        let limit = bodyBytesMax
        let total: Int = try withUnfinished { bytes throws(WireError) in
            Frame.headerBytes + (try Frame.bodyBytes(header: bytes, bodyBytesMax: limit))
        }
        take(total - unfinished.count, from: &input)
        guard unfinished.count == total else { return false }
        try withUnfinished { bytes throws(WireError) in try deliver(try Frame.verifiedBody(bytes)) }
        unfinished.removeAll(keepingCapacity: unfinished.capacity <= FrameDecoder.retainedCapacityBytes)
        return true
    }

    private mutating func take(_ wanted: Int, from input: inout UnsafeRawBufferPointer) {
        let count = min(wanted, input.count)
        unfinished.append(contentsOf: UnsafeRawBufferPointer(rebasing: input[..<count]))
        input = UnsafeRawBufferPointer(rebasing: input[count...])
    }

    /// `withUnsafeBytes` with a typed error.
    private func withUnfinished<Value>(
        _ body: (UnsafeRawBufferPointer) throws(WireError) -> Value
    ) throws(WireError) -> Value {
        let result: Result<Value, WireError> = unfinished.withUnsafeBytes { bytes in
            do throws(WireError) { return .success(try body(bytes)) } catch { return .failure(error) }
        }
        return try result.get()
    }
}
