import Client
import JSON
import Randomness

/// Generates extra writes for faults that need the log to grow faster than the workload makes it grow.
///
/// The writes put incompressible values into a few registers that no client uses, and stop when the caller stops
/// waiting.
enum FillerWrites {
    /// The largest value size, chosen to stay below the register limit of 64 KiB.
    static let bytesMax = 60_000
    private static let writers = 6

    /// Writes until `isEnough` returns true or the limit expires.
    /// - Parameters:
    ///   - bytes: The size of each write.
    ///   - isEnough: Polled about fifty times per second.
    /// - Returns: Whether `isEnough` returned true in time.
    static func write(
        _ mneme: MnemeDatabase, bytes: Int, within limit: Duration, until isEnough: @escaping @Sendable () async -> Bool
    ) async -> Bool {
        await withTaskGroup(of: Void.self) { group in
            for writer in 0..<writers { group.addTask { await write(mneme, "ballast-\(writer)", bytes) } }
            let deadline = ContinuousClock.now + limit
            var isDone = await isEnough()
            while !isDone, ContinuousClock.now < deadline, await pause(.milliseconds(20)) { isDone = await isEnough() }
            group.cancelAll()
            return isDone
        }
    }

    private static func write(_ mneme: MnemeDatabase, _ key: String, _ bytes: Int) async {
        var rng = SplitMix64(seed: UInt64.random(in: .min ... .max), stream: "")
        while !Task.isCancelled {
            guard let leader = await mneme.leader() else {
                await pause(.milliseconds(50))
                continue
            }
            let connection = NodeConnection(mneme.endpoint(of: leader))
            var isAccepted = true
            while isAccepted, !Task.isCancelled {
                let request = ClientRequest.with(
                    "PUT", "/cluster/v1/registers/\(key)", .string(text(bytes, &rng)))
                // The outcome does not matter. After an error, the outer loop looks for the leader again.
                let response = try? await connection.send(request, within: .seconds(2))
                isAccepted = response?.status == 200
            }
            await pause(.milliseconds(20))
        }
    }

    /// Returns random text that LZ4 cannot compress.
    static func text(_ bytes: Int, _ rng: inout SplitMix64) -> String {
        // Only the characters "0" to "O" are used, which need no escaping in JSON.
        var letters: [UInt8] = []
        letters.reserveCapacity(bytes + 8)
        while letters.count < bytes {
            var number = rng.next()
            for _ in 0..<12 {
                letters.append(UInt8(ascii: "0") + UInt8(number % 32))
                number /= 32
            }
        }
        return String(decoding: letters, as: UTF8.self)
    }
}
