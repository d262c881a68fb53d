/// A value on its way through a function that is not generic.
///
/// The optimizer copies a generic function for each type, which for a large one costs minutes of build time. Such a
/// function therefore has an untyped core, and a small generic wrapper that restores the type.
struct Untyped: Sendable {
    private final class Box<Value: Sendable>: Sendable {
        let value: Value

        init(_ value: Value) { self.value = value }
    }

    private let box: any AnyObject & Sendable

    init(_ value: some Sendable) { box = Box(value) }

    /// - Precondition: `Value` is the type that was put in.
    func typed<Value: Sendable>() -> Value {
        guard let box = box as? Box<Value> else { preconditionFailure("the value has another type") }
        return box.value
    }
}
