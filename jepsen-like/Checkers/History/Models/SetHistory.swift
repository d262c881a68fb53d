import JSON

/// The history of one grow-only set, as its clients observed it.
///
/// It determines when each element became known and which reads contained or lacked it, in time linear in the total
/// size of the reads. An indeterminate add may or may not become visible.
struct SetHistory {
    struct Element {
        var value: JSONValue
        var add: Call?
        /// Whether the element was already reported as invalid or ambiguous, and is excluded from further checks.
        var isExcluded = false
        /// The history position after which every newly invoked read must contain the element.
        var knownPosition = Int.max
        var knownNanoseconds: Int64 = 0
        /// The indexes of the last-invoked reads that contained and that lacked the element. An absence counts only
        /// after the element was known.
        var lastPresent: Int?
        var lastAbsent: Int?
    }
    struct Read {
        var call: Call
        /// The indexes of the returned elements, without duplicates.
        var elements: [Int32]
    }

    private(set) var elements: [Element] = []
    /// The successful reads in invocation order.
    private(set) var reads: [Read] = []
    private var numbers: [JSONValue: Int] = [:]
    /// For each element, the first history position at which a read may contain it. It is a separate array because it
    /// is accessed for every element of every read.
    private var earliestPositions: [Int] = []

    private mutating func number(of value: JSONValue) -> Int {
        if let number = numbers[value] { return number }
        numbers[value] = elements.count
        elements.append(Element(value: value))
        earliestPositions.append(.max)
        return elements.count - 1
    }

    mutating func recordAdds(_ calls: [Call], _ result: inout CheckResult) {
        for call in calls where call.function == "add" {
            let number = number(of: call.input)
            if let other = elements[number].add {
                result.markUnknown(
                    "element \(call.input.text) was added more than once and cannot be checked", about: [other, call])
                elements[number].isExcluded = true
                continue
            }
            elements[number].add = call
            if call.outcome != .fail { earliestPositions[number] = call.invoked }
            if call.outcome == .ok { markKnown(number, from: call) }
        }
    }

    private mutating func markKnown(_ number: Int, from call: Call) {
        guard call.completed < elements[number].knownPosition else { return }
        elements[number].knownPosition = call.completed
        elements[number].knownNanoseconds = call.endedNanoseconds ?? call.invokedNanoseconds
    }

    mutating func recordReads(_ calls: [Call], _ result: inout CheckResult) {
        // For each element, the last read that contained it.
        var marks = [Int](repeating: -1, count: elements.count)
        for call in calls where call.function == "read" && call.outcome == .ok {
            guard let values = call.output.arrayValue else {
                result.addViolation("a set read did not return a list", by: [call])
                continue
            }
            var read = Read(call: call, elements: [])
            read.elements.reserveCapacity(values.count)
            for value in values {
                let number = number(of: value)
                if number == marks.count { marks.append(-1) }
                if marks[number] == reads.count {
                    result.addViolation("element \(value.text) appears twice in one read", by: [call])
                    continue
                }
                marks[number] = reads.count
                if earliestPositions[number] > call.completed { reportImpossibleElement(number, call, &result) }
                if elements[number].isExcluded { continue }
                read.elements.append(Int32(number))
                elements[number].lastPresent = reads.count
                markKnown(number, from: call)
            }
            reads.append(read)
        }
    }

    /// Reports an element that was read although its add failed, came later, or does not exist.
    private mutating func reportImpossibleElement(_ number: Int, _ read: Call, _ result: inout CheckResult) {
        let element = elements[number]
        if element.isExcluded { return }
        let name = element.value.text
        if let add = element.add {
            result.addViolation(
                add.outcome == .fail
                    ? "element \(name) was read, but adding it had failed"
                    : "element \(name) was read before it was added",
                by: [add, read])
        } else {
            result.addViolation("element \(name) was read, but was never added", by: [read])
        }
        elements[number].isExcluded = true
    }

    /// Finds known elements that a later read lacks. It compares counts first, so a complete read costs time
    /// proportional only to its length.
    mutating func findAbsences() {
        let known = elements.indices
            .filter { !elements[$0].isExcluded && elements[$0].knownPosition < .max }
            .sorted { elements[$0].knownPosition < elements[$1].knownPosition }
        var ranks = [Int](repeating: .max, count: elements.count)
        for (rank, number) in known.enumerated() { ranks[number] = rank }
        var marks = [Int](repeating: -1, count: elements.count)
        var due = 0
        for (number, read) in reads.enumerated() {
            while due < known.count, elements[known[due]].knownPosition < read.call.invoked { due += 1 }
            var present = 0
            for element in read.elements where ranks[Int(element)] < due {
                marks[Int(element)] = number
                present += 1
            }
            if present == due { continue }
            for element in known[..<due] where marks[element] != number { elements[element].lastAbsent = number }
        }
    }

    func checkElements(_ result: inout CheckResult, _ tally: inout SetChecker.Tally) {
        tally.reads += reads.count
        for element in elements {
            if let add = element.add {
                tally.adds += 1
                if add.outcome == .ok { tally.acknowledged += 1 }
            }
            // Skip excluded elements, and adds that were neither acknowledged nor observed.
            if element.isExcluded || element.knownPosition == .max { continue }
            let (present, absent) = (element.lastPresent, element.lastAbsent)
            guard let absent else {
                guard present != nil else {
                    tally.neverRead += 1
                    continue
                }
                tally.stable += 1
                tally.staleNanoseconds.append(0)
                continue
            }
            let evidence = [element.add, present.map { reads[$0].call }, reads[absent].call].compactMap(\.self)
            let name = element.value.text
            if let present, present > absent {
                tally.stale += 1
                tally.staleNanoseconds.append(
                    max(0, reads[absent].call.invokedNanoseconds - element.knownNanoseconds))
                result.addViolation(
                    """
                    element \(name) is missing from a stale read: it was acknowledged or observed before that read \
                    began, and a later read contains it
                    """,
                    by: evidence
                )
            } else {
                tally.lost += 1
                result.addViolation(
                    present == nil
                        ? "element \(name) is lost: its add was acknowledged, and no read ever contained it"
                        : "element \(name) is lost: it was acknowledged or observed, but the final reads lack it",
                    by: evidence)
            }
        }
    }
}
