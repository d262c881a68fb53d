import Synchronization

/// A value derived from the applied state, with observers that are notified of its changes.
///
/// An observer is called once on registration and then only when the value changes. It is never called under the lock.
final class ObservedValue<Value: Equatable & Sendable>: Sendable {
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
