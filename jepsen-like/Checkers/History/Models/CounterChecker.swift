import JSON

/// Checks the reads of a grow-only counter against lower and upper bounds.
///
/// `add` takes a positive integer, and `read` returns the sum. Each key is a separate counter. Reads are linearizable.
///
/// A read has three lower bounds: the adds acknowledged before its invocation, the result of an earlier read, and that
/// result plus the adds that lie entirely between the two reads. Its upper bound is the sum of the adds that were
/// invoked before it completed and did not fail. A correct history always passes. Some incorrect ones do too, because
/// the checker does not test which sums the subsets of indeterminate adds can produce.
public enum CounterChecker {
    /// The largest valid increment. It is far above those of any workload and far too small to overflow a sum.
    private static let amountMax = 1 << 31

    /// Checks every read among the calls, given in invocation order, against its bounds.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("counter")
        var (adds, unknownAdds, reads) = (0, 0, 0)
        let counters = Dictionary(grouping: calls, by: \.key)
        for key in counters.keys.sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            var usable: [Call] = []
            for call in counters[key] ?? [] {
                if call.function == "add", !(1...amountMax).contains(call.input.integerValue ?? 0) {
                    result.markUnknown(
                        "an add is not a positive integer, so its counter is not checked", about: [call])
                    usable = []
                    break
                }
                usable.append(call)
            }
            adds += usable.count { $0.function == "add" && $0.outcome == .ok }
            unknownAdds += usable.count { $0.function == "add" && $0.outcome == .unknown }
            reads += checkReads(usable, &result)
        }
        result.requireAny(adds, "acknowledged add")
        result.requireAny(reads, "successful read")
        result.addStatistic("counters", counters.count)
        result.addStatistic("acknowledged_adds", adds)
        result.addStatistic("unknown_adds", unknownAdds)
        result.addStatistic("reads", reads)
        return result
    }

    /// A read whose value is within its own bounds.
    private struct Sample {
        /// The index of the read in the array of calls.
        var number: Int
        var invoked: Int
        var completed: Int
        var value: Int
        /// The value minus all acknowledged adds invoked before the read completed. At least this much came from
        /// indeterminate adds.
        var surplus: Int
    }

    /// - Returns: the number of successful reads.
    private static func checkReads(_ calls: [Call], _ result: inout CheckResult) -> Int {
        var (byEnd, byStart, possibleByStart) = ([RunningSum.Add](), [RunningSum.Add](), [RunningSum.Add]())
        for call in calls where call.function == "add" && call.outcome != .fail {
            let amount = call.input.integerValue ?? 0
            possibleByStart.append((call.invoked, amount))
            guard call.outcome == .ok else { continue }
            byStart.append((call.invoked, amount))
            byEnd.append((call.completed, amount))
        }
        let (acknowledgedByEnd, acknowledgedByStart) = (RunningSum(byEnd), RunningSum(byStart))
        let possible = RunningSum(possibleByStart)

        var samples: [Sample] = []
        var reads = 0
        for (number, call) in calls.enumerated() where call.function == "read" && call.outcome == .ok {
            reads += 1
            guard let value = call.output.integerValue else {
                result.addViolation("a counter read did not return an integer", by: [call])
                continue
            }
            let (least, most) = (acknowledgedByEnd.before(call.invoked), possible.before(call.completed))
            if value < least {
                result.addViolation(
                    "a read returned \(value), but \(least) had been acknowledged before it", by: [call])
            } else if value > most {
                result.addViolation("a read returned \(value), but at most \(most) can have been added", by: [call])
            } else {
                samples.append(
                    Sample(
                        number: number, invoked: call.invoked, completed: call.completed, value: value,
                        surplus: value - acknowledgedByStart.before(call.completed)))
            }
        }
        checkMonotonicity(samples, calls, acknowledgedByEnd, &result)
        return reads
    }

    /// Compares each read with the reads that completed before its invocation.
    private static func checkMonotonicity(
        _ samples: [Sample], _ calls: [Call], _ acknowledgedByEnd: RunningSum, _ result: inout CheckResult
    ) {
        let ended = samples.sorted { $0.completed < $1.completed }
        var next = 0
        var highest: Sample?
        var richest: Sample?
        for sample in samples {
            while next < ended.count, ended[next].completed < sample.invoked {
                if ended[next].value > highest?.value ?? .min { highest = ended[next] }
                if ended[next].surplus > richest?.surplus ?? .min { richest = ended[next] }
                next += 1
            }
            if let highest, sample.value < highest.value {
                result.addViolation(
                    "the counter went back from \(highest.value) to \(sample.value)",
                    by: [calls[highest.number], calls[sample.number]])
            } else if let richest {
                let least = richest.surplus + acknowledgedByEnd.before(sample.invoked)
                if sample.value < least {
                    result.addViolation(
                        """
                        a read returned \(sample.value), but an earlier read returned \(richest.value), so with the \
                        adds acknowledged since then it must be at least \(least)
                        """,
                        by: [calls[richest.number], calls[sample.number]])
                }
            }
        }
    }
}

/// Prefix sums of the added amounts, by position in the history.
private struct RunningSum {
    typealias Add = (position: Int, amount: Int)
    private var positions: [Int] = []
    /// `sums[n]` is the sum of the first n adds.
    private var sums = [0]

    init(_ adds: [Add]) {
        for add in adds.sorted(by: { $0.position < $1.position }) {
            positions.append(add.position)
            sums.append((sums.last ?? 0) + add.amount)
        }
    }

    func before(_ position: Int) -> Int {
        var (low, high) = (0, positions.count)
        while low < high {
            let middle = (low + high) / 2
            if positions[middle] < position { low = middle + 1 } else { high = middle }
        }
        return sums[low]
    }
}
