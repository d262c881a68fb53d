import MnemeStore
import Raft
import StoreSimulation

/// Fuzzes the command and outcome decoders with truncated, bit-flipped, spliced and random bytes.
///
/// A decoder must either throw or return a value that encodes to exactly the input. Otherwise two nodes could read the
/// same entry differently. The fuzzer does not limit the sizes that a decoder may try to allocate.
public struct CommandFuzzer: Fuzzer {
    private var workload: StoreWorkload
    private var corpus: [[UInt8]] = []

    public init(seed: UInt64) {
        workload = StoreWorkload(seed: seed)
        workload.includesTables = true
        workload.includesFleet = true
        workload.contentWordsMax = 8
        for _ in 0..<400 { corpus.append(workload.nextBytes()) }
    }

    public mutating func attempt(_ random: inout FuzzRandom) async -> String? {
        let bytes = mutated(&random)
        do throws(CodecError) {
            let envelope = try CommandCodec.decode(bytes)
            if CommandCodec.encode(envelope) != bytes { return "a command reads as one with other bytes: \(bytes)" }
        } catch {
            // Rejecting the input is a valid result.
        }
        do throws(CodecError) {
            let outcome = try OutcomeCodec.decode(bytes)
            if OutcomeCodec.encode(outcome) != bytes { return "an outcome reads as one with other bytes: \(bytes)" }
        } catch {
            return nil
        }
        return nil
    }

    private func mutated(_ random: inout FuzzRandom) -> [UInt8] {
        var bytes = random.oneIn(20) ? [] : random.pick(corpus)
        if random.oneIn(8) { bytes[...] = bytes[..<random.below(bytes.count + 1)] }
        for _ in 0..<1 + random.below(4) {
            switch random.below(6) {
            case 0 where !bytes.isEmpty: bytes[random.below(bytes.count)] ^= UInt8(1 << random.below(8))
            case 1 where !bytes.isEmpty: bytes[random.below(bytes.count)] = random.pick([0, 1, 0x7F, 0x80, 0xFF])
            case 2 where !bytes.isEmpty: bytes.remove(at: random.below(bytes.count))
            case 3: bytes.insert(UInt8(truncatingIfNeeded: random.next()), at: random.below(bytes.count + 1))
            case 4:
                // Insert a length prefix that exceeds the remaining input.
                bytes.insert(
                    contentsOf: [0xFF, 0xFF, 0xFF, 0xFF, UInt8(random.below(128))], at: random.below(bytes.count + 1))
            default:
                let other = random.pick(corpus)
                let start = random.below(other.count)
                bytes += other[start..<min(other.count, start + random.below(64))]
            }
        }
        return bytes
    }
}
