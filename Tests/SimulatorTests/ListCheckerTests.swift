import RaftCore
import SimulationCheckers
import Testing

/// Tests the simulator's list checker against histories with known results.
@Suite struct ListCheckerTests {
    @Test("linearizable histories with indeterminate appends are valid")
    func validHistories() {
        for seed in 0..<200 as Range<UInt64> {
            var synthetic = SyntheticHistory(seed: seed)
            synthetic.content = .lists
            synthetic.operations = 60
            synthetic.openPerThousand = [0, 30, 100][Int(seed % 3)]
            let verdict = ListChecker.check(synthetic.valid())
            #expect(verdict.isValid, "seed \(seed): \(verdict)")
        }
    }

    @Test("the linear-time check agrees with brute force on ten thousand small histories")
    func bruteForce() {
        var (right, wrong) = (0, 0)
        for seed in 0..<10_000 as Range<UInt64> {
            var synthetic = SyntheticHistory(seed: seed &+ 1_000_000)
            synthetic.content = .lists
            let history = synthetic.arbitrary()
            let expected = BruteForce.isLinearizable(history.operations)
            let verdict = ListChecker.check(history)
            #expect(verdict.isValid == expected, "seed \(seed): \(verdict)\n\(history.operations)")
            if expected { right += 1 } else { wrong += 1 }
        }
        #expect(right > 2_000 && wrong > 1_000, "\(right) right, \(wrong) wrong")
    }

    private enum Anomaly: CaseIterable { case lostElement, swapped, phantom, doubled, shortened }

    @Test("lost, swapped, phantom, duplicate and stale elements are detected", arguments: 0..<5)
    func anomalies(kind: Int) throws {
        var injectedCount = 0
        for seed in 0..<60 as Range<UInt64> {
            var synthetic = SyntheticHistory(seed: seed)
            synthetic.content = .lists
            synthetic.operations = 60
            synthetic.openPerThousand = 0
            let history = synthetic.valid()
            // Corrupt the last read with at least four elements. No operation is indeterminate, so none can explain the
            // change.
            guard
                let read = history.operations.indices.last(where: {
                    history.operations[$0].action == .read && history.operations[$0].list.count >= 4
                })
            else { continue }
            var changed = history.operations[read]
            switch Anomaly.allCases[kind] {
            case .lostElement: changed.list.remove(at: 1)
            case .swapped: changed.list.swapAt(0, 2)
            case .phantom: changed.list.append(9_999)
            case .doubled: changed.list.append(changed.list[0])
            case .shortened: changed.list.removeLast(4)
            }
            injectedCount += 1
            let verdict = ListChecker.check(history.replacing([read: changed]))
            #expect(!verdict.violations.isEmpty, "seed \(seed) \(Anomaly.allCases[kind])")
        }
        #expect(injectedCount >= 40)
    }

    @Test("reading a failed append is a violation, but reading an indeterminate one is not")
    func failedAppend() {
        func history(failing: Bool) -> History {
            var history = History()
            let append = history.invoke(Operation(client: 0, action: .append, key: 3, value: 8), atNanoseconds: 1)
            if failing { history.fail(append, atNanoseconds: 2) }
            let read = history.invoke(Operation(client: 1, action: .read, key: 3), atNanoseconds: 3)
            history.succeed(read, atNanoseconds: 4, list: [8])
            return history
        }
        #expect(!ListChecker.check(history(failing: true)).isValid)
        #expect(ListChecker.check(history(failing: false)).isValid)
    }

    @Test("a stale read may return a prefix, but not another order or a future element")
    func staleReads() {
        func history(stale: [UInt32], appendLater: Bool) -> CheckerReport {
            var history = History()
            func append(_ value: UInt32, position: UInt32) {
                let number = history.invoke(
                    Operation(client: 0, action: .append, key: 0, value: value), atNanoseconds: 1)
                history.succeed(number, atNanoseconds: 2, result: position)
            }
            append(1, position: 1)
            append(2, position: 2)
            if !appendLater { append(3, position: 3) }
            let read = history.invoke(
                Operation(client: 1, action: .read, key: 0, consistency: .stale), atNanoseconds: 3)
            history.succeed(read, atNanoseconds: 4, list: stale)
            if appendLater { append(3, position: 3) }
            return ListChecker.check(history)
        }
        #expect(history(stale: [1], appendLater: false).isValid)
        #expect(!history(stale: [2], appendLater: false).isValid)
        #expect(history(stale: [1, 2], appendLater: true).isValid)
        #expect(!history(stale: [1, 2, 3], appendLater: true).isValid)
    }
}
