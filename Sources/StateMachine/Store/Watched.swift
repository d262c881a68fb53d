import Synchronization

/// A value that changes with what is applied, and who wants to know.
///
/// Observers are called only when the value has changed, and never under its lock.
final class Watched<Value: Equatable & Sendable>: Sendable {
    typealias Observer = @Sendable (Value) -> Void
    private struct State {
        var value: Value
        var observers: [Observer] = []
    }
    private let state: Mutex<State>

    init(_ value: Value) { state = Mutex(State(value: value)) }

    var value: Value { state.withLock { $0.value } }

    func observe(_ observer: @escaping Observer) {
        let value = state.withLock { state in
            state.observers.append(observer)
            return state.value
        }
        observer(value)
    }

    func publish(_ value: Value) {
        let observers = state.withLock { state -> [Observer] in
            guard state.value != value else { return [] }
            state.value = value
            return state.observers
        }
        for observer in observers { observer(value) }
    }
}
