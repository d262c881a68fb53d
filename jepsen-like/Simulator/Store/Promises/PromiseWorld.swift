import Raft
import Simulator
import StateMachine

/// The clocks of three nodes. A clock can be wrong by minutes to years, either briefly or permanently.
///
/// Two wrong clocks must never agree, because a wrong majority would be undetectable.
struct PromiseWorld {
    enum Trouble: CaseIterable {
        case none, one, oneForMoments, most
    }
    static let begin: Int64 = 1_767_225_600_000_000_000
    private static let second: Int64 = 1_000_000_000

    var random: SplitMix64
    private(set) var truth = PromiseWorld.begin
    private(set) var errors: [Int64] = [0, 0, 0]
    private let trouble: Trouble

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        trouble = random.pick(Trouble.allCases)
        if trouble == .one { errors[random.next(below: 3)] = wrong() }
        if trouble == .most { for place in 0..<2 { errors[place] = wrong() + Int64(place) * 3_600 * Self.second } }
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
        truth += Int64(seconds) * Self.second
        guard trouble == .oneForMoments else { return }
        if errors == [0, 0, 0] {
            if random.next(below: 10) == 0 { errors[random.next(below: 3)] = wrong() }
        } else if random.next(below: 3) == 0 {
            errors = [0, 0, 0]
        }
    }

    func clock(of node: Int) -> Int64 { truth + errors[node] }

    /// Draws a clock error of five minutes to five years, in either direction.
    private mutating func wrong() -> Int64 {
        let units: [Int64] = [300, 3_600, 86_400, 86_400 * 30, 86_400 * 365]
        let size = random.pick(units) * Int64(1 + random.next(below: 5)) * Self.second
        return random.next(below: 3) == 0 ? -size : size
    }
}
