import Glibc
import Synchronization

/// The system's random number generator, read in blocks. A store needs several numbers, and each read is a system call.
enum SystemRandom {
    /// The most that `getentropy` returns at once.
    private static let blockBytes = 256
    private static let unused = Mutex<[UInt64]>([])

    static func next() -> UInt64 {
        unused.withLock { numbers in
            if numbers.isEmpty {
                numbers = [UInt64](repeating: 0, count: blockBytes / MemoryLayout<UInt64>.size)
                let status = getentropy(&numbers, blockBytes)
                precondition(status == 0, "cannot read the system's random number generator")
            }
            // A number may become part of a secret, so no copy stays behind.
            defer { numbers.removeLast() }
            return exchange(&numbers[numbers.count - 1], with: 0)
        }
    }
}
