import JSON

/// The specification of a memory, link, policy or proposal, which also says why an operation is impossible.
protocol ObjectModel: SequentialModel {
    /// Applies the operation. A read may change the state too, by fixing a field that no response has shown before.
    /// - Returns: Nil, or a clause about the object that says why the response is impossible in this state.
    func apply(_ operation: Operation, to state: inout State) -> String?
}

extension ObjectModel {
    func next(_ state: State, _ operation: Operation) -> State? {
        var state = state
        return apply(operation, to: &state) == nil ? state : nil
    }

    func isRead(_ operation: Operation) -> Bool { false }
}

/// The operations on all objects of one kind. Each object must be linearizable.
///
/// One call can be an operation on many objects. A list reads every object that it covers, including those it lacks.
struct ObjectHistories<Model: ObjectModel> {
    private struct Step {
        var call: Call
        var operation: Model.Operation
    }

    private let model: Model
    private var steps: [String: [Step]] = [:]

    init(_ model: Model) { self.model = model }

    /// - Parameter object: The name of the object, as the subject of a sentence.
    mutating func add(_ operation: Model.Operation, by call: Call, to object: String) {
        steps[object, default: []].append(Step(call: call, operation: operation))
    }

    /// Reports the first contradiction in the history of each object.
    func check(limits: LinearizabilityLimits, _ result: inout CheckResult) {
        var stepsLeft = limits.stepsMax
        let histories = steps.mapValues { $0.sorted { $0.call.invoked < $1.call.invoked } }
        for (object, steps) in histories.sorted(by: { $0.key < $1.key }) {
            let timed = steps.map {
                TimedOperation($0.operation, invoked: $0.call.invoked, completed: $0.call.completed)
            }
            let (outcome, stepCount) = LinearizabilityCheck.run(
                model, timed, stepsMax: min(limits.stepsPerKeyMax, stepsLeft), cacheBytesMax: limits.cacheBytesMax)
            stepsLeft -= stepCount
            switch outcome {
            case .linearizable: break
            case .stuck(let failure): explain(failure, of: object, steps, &result)
            case .tooHard: result.markUnknown("\(object): \(steps.count) operations were too many to search")
            }
        }
    }

    /// Checks the objects, and adds the statistics that every kind reports.
    func check(_ kind: ChangeKind, _ calls: [Call], limits: LinearizabilityLimits, _ result: inout CheckResult) {
        check(limits: limits, &result)
        // Clients send only valid requests. The models explain 403 and 404, and 429 is a rate limit.
        for call in calls where kind.functions.contains(call.function) && call.isClientError {
            guard let status = call.status, ![403, 404, 429].contains(status) else { continue }
            result.markUnknown("a valid request was refused with \(status)", about: [call])
        }
        let changeCount = kind.changes(in: calls).count
        let readCount = steps.values.joined().count { StatisticsChecker.readFunctions.contains($0.call.function) }
        result.requireAny(changeCount, "acknowledged change of \(kind.rawValue)")
        result.requireAny(readCount, "successful read of \(kind.rawValue)")
        result.addStatistic("changes", changeCount)
        result.addStatistic("objects", steps.count)
        result.addStatistic("object_reads", readCount)
    }

    /// Cites the last change, the last operation that agreed with it, and the one that contradicts it.
    private func explain(
        _ failure: LinearizabilityFailure<Model.State>, of object: String, _ steps: [Step], _ result: inout CheckResult
    ) {
        let blocked = steps[failure.blocked]
        let prefix = failure.longestPrefix.map { steps[$0] }.filter { $0.call.invoked < blocked.call.completed }
        let reached = prefix.reduce(model.initialState) { model.next($0, $1.operation) ?? $0 }
        let reasons = ([reached] + failure.states).compactMap { state in
            var state = state
            return model.apply(blocked.operation, to: &state)
        }
        let change = prefix.last {
            $0.call.outcome != .fail && !StatisticsChecker.readFunctions.contains($0.call.function)
        }
        let calls = Set([change, prefix.last, blocked].compactMap { $0?.call }).sorted { $0.invoked < $1.invoked }
        result.addViolation("\(object) \(reasons.first ?? "is not linearizable")", by: calls)
    }
}

extension JSONObject {
    /// Compares the fields that a response showed with these, and adds those that were not known yet.
    /// - Returns: Nil, or the first difference as a clause.
    mutating func compare(with shown: JSONObject) -> String? {
        for field in shown.members {
            if let known = self[field.key], known != field.value {
                return "has the \(field.key) \(field.value.words) instead of \(known.words)"
            }
            self[field.key] = field.value
        }
        return nil
    }
}

extension JSONValue {
    /// Returns the fields of an object except those named, or none for any other value.
    func fields(except names: String...) -> JSONObject {
        JSONObject((objectValue?.members ?? []).filter { !names.contains($0.key) }.map { ($0.key, $0.value) })
    }
}
