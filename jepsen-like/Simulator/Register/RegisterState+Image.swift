import Raft
import SimulationCheckers

/// Serializes the register machine's state for snapshots.
///
/// All numbers are little-endian UInt64 or UInt32, in the order that `image()` writes them. The image must include all
/// state that apply depends on. Decoding rejects bytes that the encoder could not have produced.
extension RegisterState {
    func image() -> [UInt8] {
        var writer = ImageWriter()
        writer.writeUInt64(position.index.rawValue)
        writer.writeUInt64(position.term.rawValue)
        writer.writeUInt64(digest.value)
        writer.writeUInt64(UInt64(bitPattern: logTimeNanoseconds))
        writer.writeUInt64(configuration?.index.rawValue ?? 0)
        writer.writeBlock(configuration?.bytes ?? [])
        writer.writeUInt32(UInt32(keys.count))
        for key in keys {
            writer.writeUInt32(key.number)
            writer.writeUInt32(key.value)
            writer.writeUInt32(UInt32(key.list.count))
            for element in key.list { writer.writeUInt32(element) }
        }
        writer.writeUInt32(UInt32(sessions.count))
        for session in sessions {
            writer.writeUInt64(session.id)
            writer.writeUInt32(session.client)
            writer.writeUInt32(session.highestSequence)
            writer.writeUInt64(session.lastUsedIndex)
            writer.writeUInt64(UInt64(bitPattern: session.lastUsedAtNanoseconds))
            writer.writeUInt32(UInt32(session.cachedOutcomes.count))
            for outcome in session.cachedOutcomes {
                writer.writeUInt32(outcome.sequence)
                writer.writeUInt32(UInt32(outcome.outcome.status.rawValue))
                writer.writeUInt64(outcome.outcome.index)
                writer.writeUInt32(outcome.outcome.value)
            }
        }
        return writer.bytes
    }

    /// Decodes an image. Returns nil if it is malformed or does not fit `limits`.
    static func decode(_ image: [UInt8], limits: RegisterLimits) -> RegisterState? {
        var reader = ImageReader(bytes: image)
        var state = RegisterState(limits: limits)
        guard let index = reader.readUInt64(), let term = reader.readUInt64(), let digest = reader.readUInt64(),
            let time = reader.readUInt64(), let configurationIndex = reader.readUInt64(),
            let configuration = reader.readBlock(),
            reader.readUInt32() == UInt32(limits.slots)
        else { return nil }
        state.position = LogPosition(index: LogIndex(index), term: Term(term))
        state.digest = RollingDigest(value: digest)
        state.logTimeNanoseconds = Int64(bitPattern: time)
        if configurationIndex > 0 {
            state.configuration = AppliedConfiguration(index: LogIndex(configurationIndex), bytes: configuration)
        }
        for slot in 0..<limits.slots {
            guard let number = reader.readUInt32(), let value = reader.readUInt32(), let count = reader.readUInt32(),
                count <= limits.listLengthMax, Int(number) % limits.slots == slot
            else { return nil }
            var key = Key(number: number, value: value)
            for _ in 0..<count {
                guard let element = reader.readUInt32() else { return nil }
                key.list.append(element)
            }
            state.keys[slot] = key
        }
        guard let count = reader.readUInt32(), count <= limits.sessionsMax else { return nil }
        for _ in 0..<count {
            guard let session = session(&reader, limits) else { return nil }
            state.sessions.append(session)
        }
        return reader.isAtEnd ? state : nil
    }

    private static func session(_ reader: inout ImageReader, _ limits: RegisterLimits) -> Session? {
        guard let name = reader.readUInt64(), let client = reader.readUInt32(), let sequence = reader.readUInt32(),
            let usedIndex = reader.readUInt64(), let usedAt = reader.readUInt64(), let count = reader.readUInt32(),
            count <= limits.outcomesPerSession
        else { return nil }
        var session = Session(
            id: name, client: client, highestSequence: sequence, lastUsedIndex: usedIndex,
            lastUsedAtNanoseconds: Int64(bitPattern: usedAt))
        for _ in 0..<count {
            guard let sequence = reader.readUInt32(), let raw = reader.readUInt32(), let index = reader.readUInt64(),
                let value = reader.readUInt32(), let status = Outcome.Status(rawValue: UInt8(truncatingIfNeeded: raw))
            else { return nil }
            session.cachedOutcomes.append(
                CachedOutcome(sequence: sequence, outcome: Outcome(status: status, index: index, value: value)))
        }
        return session
    }
}

private struct ImageWriter {
    var bytes: [UInt8] = []
    mutating func writeUInt64(_ value: UInt64) {
        withUnsafeBytes(of: value.littleEndian) { bytes.append(contentsOf: $0) }
    }
    mutating func writeUInt32(_ value: UInt32) {
        withUnsafeBytes(of: value.littleEndian) { bytes.append(contentsOf: $0) }
    }
    mutating func writeBlock(_ block: [UInt8]) {
        writeUInt32(UInt32(block.count))
        bytes += block
    }
}

private struct ImageReader {
    let bytes: [UInt8]
    var offset = 0
    var isAtEnd: Bool { offset == bytes.count }

    init(bytes: [UInt8]) { self.bytes = bytes }

    mutating func readUInt64() -> UInt64? {
        guard offset + 8 <= bytes.count else { return nil }
        defer { offset += 8 }
        return bytes.withUnsafeBytes { UInt64(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self)) }
    }
    mutating func readUInt32() -> UInt32? {
        guard offset + 4 <= bytes.count else { return nil }
        defer { offset += 4 }
        return bytes.withUnsafeBytes { UInt32(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: UInt32.self)) }
    }
    mutating func readBlock() -> [UInt8]? {
        guard let count = readUInt32(), offset + Int(count) <= bytes.count else { return nil }
        defer { offset += Int(count) }
        return Array(bytes[offset..<offset + Int(count)])
    }
}
