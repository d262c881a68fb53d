import MnemeStore
import Raft
import Simulator

/// The clocks of three nodes. A clock can be wrong by minutes to years, either briefly or permanently.
///
/// Two wrong clocks must never agree, because a wrong majority would be undetectable.
struct SkewedClocks {
    enum SkewMode: CaseIterable {
        case none, one, oneForMoments, most
    }
    static let begin: Int64 = 1_767_225_600_000_000_000
    private static let second: Int64 = 1_000_000_000

    var random: SplitMix64
    private(set) var trueTime = SkewedClocks.begin
    private(set) var errors: [Int64] = [0, 0, 0]
    private let skewMode: SkewMode

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        skewMode = random.pick(SkewMode.allCases)
        if skewMode == .one { errors[random.next(below: 3)] = drawSkew() }
        if skewMode == .most { for place in 0..<2 { errors[place] = drawSkew() + Int64(place) * 3_600 * Self.second } }
    }

    /// Whether a majority of the clocks is correct.
    var canTellTime: Bool { errors.count { $0 == 0 } >= 2 }

    mutating func step() {
        let seconds: Int =
            switch random.next(below: 20) {
            case 0: 86_400 * (1 + random.next(below: 3))
            case 1..<5: 60 + random.next(below: 7_200)
            default: 1 + random.next(below: 60)
            }
        trueTime += Int64(seconds) * Self.second
        guard skewMode == .oneForMoments else { return }
        if errors == [0, 0, 0] {
            if random.next(below: 10) == 0 { errors[random.next(below: 3)] = drawSkew() }
        } else if random.next(below: 3) == 0 {
            errors = [0, 0, 0]
        }
    }

    func clock(of node: Int) -> Int64 { trueTime + errors[node] }

    /// Draws a clock error of five minutes to five years, in either direction.
    private mutating func drawSkew() -> Int64 {
        let units: [Int64] = [300, 3_600, 86_400, 86_400 * 30, 86_400 * 365]
        let size = random.pick(units) * Int64(1 + random.next(below: 5)) * Self.second
        return random.next(below: 3) == 0 ? -size : size
    }
}
