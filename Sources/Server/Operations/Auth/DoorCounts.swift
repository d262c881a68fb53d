// What this node has seen of callers without a valid key, since it started.

import Synchronization

public struct KeylessCaller: Sendable {
    public var address: String
    /// The name that it gave last.
    public var name: String?
    public var requestCount = 0
    public var lastNanoseconds: Int64 = 0
}

public struct DoorStanding: Sendable {
    public var mode: KeyRing.Mode
    /// Other machines are served without a key.
    public var isExposed: Bool
    /// Who would be refused if keys were required; the latest first.
    public var keyless: [KeylessCaller]
    public var refusalCount: Int
    public var limitedCount: Int
}

final class DoorCounts: Sendable {
    static let wrongKeysPerSecond = 100
    private static let addressesMax = 4_096
    private static let keylessMax = 64

    private let clock: @Sendable () -> ContinuousClock.Instant
    private let wrongKeys = Mutex([String: Allowance]())
    fileprivate let keyless = Mutex([String: KeylessCaller]())
    fileprivate let refusalCount = Atomic(0)

    init(clock: @escaping @Sendable () -> ContinuousClock.Instant) { self.clock = clock }

    func noteRefusal() { refusalCount.add(1, ordering: .relaxed) }

    /// An unknown key costs a round to the leader, so they are limited. Valid keys from the same address never come here.
    func noteWrongKey(from address: String?) throws(OperationError) {
        let (address, now) = (address ?? "local", clock())
        let wait = wrongKeys.withLock { all -> Int? in
            if all.count >= Self.addressesMax { all.removeAll() }
            var allowance = all[address] ?? Allowance(perSecond: Self.wrongKeysPerSecond, at: now)
            if let wait = allowance.secondsToWait(at: now) { return wait }
            allowance.spend(1, at: now)
            all[address] = allowance
            return nil
        }
        guard let wait else { return }
        noteRefusal()
        throw .limited("address \(address)", to: "\(Self.wrongKeysPerSecond) wrong API keys a second", seconds: wait)
    }

    func noteKeyless(_ caller: Caller, at nanoseconds: Int64) {
        let address = caller.address ?? "local"
        let name = caller.saidName
        keyless.withLock { all in
            var seen = all[address] ?? KeylessCaller(address: address)
            (seen.name, seen.lastNanoseconds) = (name ?? seen.name, nanoseconds)
            seen.requestCount += 1
            all[address] = seen
            guard all.count > Self.keylessMax,
                let oldest = all.values.min(by: { $0.lastNanoseconds < $1.lastNanoseconds })
            else { return }
            all[oldest.address] = nil
        }
    }
}

extension MemoryOperations {
    public var doorStanding: DoorStanding {
        let ring = service.keyRing()
        let keyless: [KeylessCaller] = isClosed(ring) ? [] : doorCounts.keyless.withLock { Array($0.values) }
        return DoorStanding(
            mode: isClosed(ring) ? .required : ring.mode, isExposed: options.door.isExposed && !isClosed(ring),
            keyless: keyless.sorted { $0.lastNanoseconds > $1.lastNanoseconds },
            refusalCount: doorCounts.refusalCount.load(ordering: .relaxed),
            limitedCount: keyMeters.refusalCount.load(ordering: .relaxed))
    }
}
