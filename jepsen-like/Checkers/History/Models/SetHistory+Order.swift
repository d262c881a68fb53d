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
    private struct Floor {
        var place = -1
        var call: Call?
        /// Advances the bound to the earliest point at which `next` can take effect.
        /// - Returns: false if `next` had completed by then.
        mutating func rise(to next: Call, notBefore floor: Floor, _ result: inout Judgement) -> Bool {
            let (start, cause) = next.invoked > floor.place ? (next.invoked, next) : (floor.place, floor.call)
            guard start < next.completed else {
                result.violated(
                    """
                    no order explains the reads: by the elements observed, the first operation follows the second, but \
                    it completed before the second was invoked
                    """,
                    by: [next] + [floor.call].compactMap(\.self))
                return false
            }
            if start > place { (place, call) = (start, cause) }
            return true
        }
    }

    func judgeOrder(_ result: inout Judgement) {
        var isIn = [Bool](repeating: false, count: elements.count)
        var size = 0
        var (adds, seen) = (Floor(), Floor())
        var smaller: Read?
        for read in reads.sorted(by: { $0.elements.count < $1.elements.count }) {
            let fresh = read.elements.filter { !isIn[Int($0)] }
            guard read.elements.count - fresh.count == size else {
                if let smaller { judgeFork(smaller, read, &result) }
                return
            }
            for element in fresh {
                isIn[Int(element)] = true
                guard let add = elements[Int(element)].add else { continue }
                guard adds.rise(to: add, notBefore: seen, &result) else { return }
            }
            size += fresh.count
            guard seen.rise(to: read.call, notBefore: adds, &result) else { return }
            smaller = read
        }
        // An add that no read observed is ordered after all reads.
        for (number, element) in elements.enumerated() where !isIn[number] && !element.isLeftOut {
            guard let add = element.add, add.outcome == .ok else { continue }
            guard adds.rise(to: add, notBefore: seen, &result) else { return }
        }
    }

    private func judgeFork(_ smaller: Read, _ larger: Read, _ result: inout Judgement) {
        let (left, right) = (Set(smaller.elements), Set(larger.elements))
        guard let one = smaller.elements.first(where: { !right.contains($0) }),
            let other = larger.elements.first(where: { !left.contains($0) })
        else { return }
        let names = (elements[Int(one)].value.text, elements[Int(other)].value.text)
        result.violated(
            "two reads saw the adds in different orders: one has \(names.0) without \(names.1), the other \(names.1) "
                + "without \(names.0)", by: [smaller.call, larger.call])
    }
}
