import Raft

/// Injects silent corruption and data loss, such as a flipped bit or an emptied directory.
///
/// The damage is detectable only in the ways it would be on a real disk.
extension MemoryDisk {
    /// The unit that a disk writes atomically.
    private static let sectorBytes = 512

    /// Durably flips one bit. Returns false if the file has no byte at `offset`.
    @discardableResult
    public func flipBit(in name: String, atByte offset: Int, bit: Int = 0) -> Bool {
        guard var bytes = content(of: name), bytes.indices.contains(offset) else { return false }
        bytes[offset] ^= UInt8(1 << (bit & 7))
        setContent(of: name, to: bytes)
        return true
    }

    /// Durably overwrites a byte range with zeros.
    public func zero(in name: String, bytes range: Range<Int>) {
        guard var bytes = content(of: name) else { return }
        for offset in range where offset < bytes.count { bytes[offset] = 0 }
        setContent(of: name, to: bytes)
    }

    /// Zeros the sector that contains `offset`. Returns false if nothing changed.
    public func loseSector(in name: String, atByte offset: Int) -> Bool {
        replaceSector(in: name, atByte: offset) { bytes in
            for index in bytes.indices { bytes[index] = 0 }
        }
    }

    /// Simulates a misdirected write by copying the sector that contains `fromByte` over the one that contains
    /// `toByte`. Returns false if nothing changed.
    public func misdirectSector(in name: String, fromByte: Int, toByte: Int) -> Bool {
        guard let whole = content(of: name), whole.indices.contains(fromByte) else { return false }
        let begin = fromByte / Self.sectorBytes * Self.sectorBytes
        let source = whole[begin..<min(whole.count, begin + Self.sectorBytes)]
        return replaceSector(in: name, atByte: toByte) { bytes in
            for (index, byte) in zip(bytes.indices, source) { bytes[index] = byte }
        }
    }

    private func replaceSector(in name: String, atByte offset: Int, _ change: (inout ArraySlice<UInt8>) -> Void) -> Bool
    {
        guard var bytes = content(of: name), bytes.indices.contains(offset) else { return false }
        let begin = offset / Self.sectorBytes * Self.sectorBytes
        let range = begin..<min(bytes.count, begin + Self.sectorBytes)
        let before = bytes[range]
        change(&bytes[range])
        guard bytes[range] != before else { return false }
        setContent(of: name, to: bytes)
        return true
    }

    /// Durably removes all files, as if the disk had been replaced. Open files become invalid.
    public func wipe() {
        clearFaults()
        powerLoss(.lost)
        do throws(DiskError) {
            try perform(.remove, name: "") { state in
                state.names = [:]
                state.durableNames = [:]
                state.pendingChanges = []
                state.inodes = [:]
            }
        } catch {
            preconditionFailure("a disk without faults refuses to be emptied: \(error)")
        }
    }
}
