/// Checks whether one total order of all operations explains every read of a grow-only set.
///
/// Sorted by size, each read must contain the previous one. That fixes the order: the adds in the smallest read, that
/// read, the additional adds in the next read, and so on. Each operation is then assigned the earliest point that its
/// own invocation and its predecessors allow. An order exists if and only if each point precedes the operation's
/// completion.
///
/// This check requires a history that passed the per-element checks.
extension SetHistory {
    /// The latest invocation so far and its call, which bound the points of later operations from below.
    private struct LowerBound {
        var position = -1
        var call: Call?
        /// Advances the bound to the earliest point at which `next` can take effect.
        /// - Returns: false if `next` had completed by then.
        mutating func advance(to next: Call, notBefore floor: LowerBound, _ result: inout CheckResult) -> Bool {
            let (start, cause) = next.invoked > floor.position ? (next.invoked, next) : (floor.position, floor.call)
            guard start < next.completed else {
                result.addViolation(
                    """
                    no order explains the reads: by the elements observed, the first operation follows the second, but \
                    it completed before the second was invoked
                    """,
                    by: [next] + [floor.call].compactMap(\.self))
                return false
            }
            if start > position { (position, call) = (start, cause) }
            return true
        }
    }

    func checkOrder(_ result: inout CheckResult) {
        var isIn = [Bool](repeating: false, count: elements.count)
        var size = 0
        var (adds, seen) = (LowerBound(), LowerBound())
        var smaller: Read?
        for read in reads.sorted(by: { $0.elements.count < $1.elements.count }) {
            let fresh = read.elements.filter { !isIn[Int($0)] }
            guard read.elements.count - fresh.count == size else {
                if let smaller { reportFork(smaller, read, &result) }
                return
            }
            for element in fresh {
                isIn[Int(element)] = true
                guard let add = elements[Int(element)].add else { continue }
                guard adds.advance(to: add, notBefore: seen, &result) else { return }
            }
            size += fresh.count
            guard seen.advance(to: read.call, notBefore: adds, &result) else { return }
            smaller = read
        }
        // An add that no read observed is ordered after all reads.
        for (number, element) in elements.enumerated() where !isIn[number] && !element.isExcluded {
            guard let add = element.add, add.outcome == .ok else { continue }
            guard adds.advance(to: add, notBefore: seen, &result) else { return }
        }
    }

    private func reportFork(_ smaller: Read, _ larger: Read, _ result: inout CheckResult) {
        let (left, right) = (Set(smaller.elements), Set(larger.elements))
        guard let one = smaller.elements.first(where: { !right.contains($0) }),
            let other = larger.elements.first(where: { !left.contains($0) })
        else { return }
        let names = (elements[Int(one)].value.text, elements[Int(other)].value.text)
        result.addViolation(
            "two reads saw the adds in different orders: one has \(names.0) without \(names.1), the other \(names.1) "
                + "without \(names.0)", by: [smaller.call, larger.call])
    }
}
