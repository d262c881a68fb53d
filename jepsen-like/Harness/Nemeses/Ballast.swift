import Client
import JSON

/// Writes of the harness's own, where a fault needs a log that grows faster than clients make it.
///
/// They put incompressible content into a few registers that no client uses, and stop when nobody waits for them.
enum Ballast {
    /// A register takes 64 KiB.
    static let bytesMax = 60_000
    private static let writers = 6

    /// - Parameters:
    ///   - bytes: of each write.
    ///   - isEnough: looked at about fifty times a second.
    /// - Returns: whether it was enough in time.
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
        var dice = Dice(seed: UInt64.random(in: .min ... .max))
        while !Task.isCancelled {
            guard let leader = await mneme.leader() else {
                await pause(.milliseconds(50))
                continue
            }
            let connection = NodeConnection(mneme.endpoint(of: leader))
            var isTaken = true
            while isTaken, !Task.isCancelled {
                let request = ClientRequest.with(
                    "PUT", "/cluster/v1/registers/\(key)", .string(text(bytes, &dice)))
                // Whatever becomes of it: only the next one matters.
                let answer = try? await connection.send(request, within: .seconds(2))
                isTaken = answer?.status == 200
            }
            await pause(.milliseconds(20))
        }
    }

    private static func text(_ bytes: Int, _ dice: inout Dice) -> String {
        // From 0 to O: nothing that JSON would have to escape.
        var letters: [UInt8] = []
        letters.reserveCapacity(bytes + 8)
        while letters.count < bytes {
            var number = dice.next()
            for _ in 0..<12 {
                letters.append(UInt8(ascii: "0") + UInt8(number % 32))
                number /= 32
            }
        }
        return String(decoding: letters, as: UTF8.self)
    }
}
