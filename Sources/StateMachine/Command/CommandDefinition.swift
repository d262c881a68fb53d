/// Defines one command: its number, feature level, encoding and effect.
///
/// None of these may change once the command has been written to a log, because every replay must reach the same
/// digest.
protocol CommandDefinition: CommandBody {
    /// The byte that identifies the command in the log. Numbers are never reused.
    static var number: UInt8 { get }
    /// The feature level that the cluster must reach before the command may be proposed.
    static var featureLevel: UInt16 { get }
    /// `featureLevel`, or a higher one if this command contains something that a later level introduced.
    var requiredLevel: UInt16 { get }

    /// Replaces each namespace in the command with the Unicode spelling that the store already uses for it.
    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError)

    /// Executes the command. It must check every reason to refuse before changing a row, because a single command is
    /// never rolled back.
    /// - Throws: only on a storage failure, which stops the node. A refusal is returned as an outcome.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome
}

extension CommandDefinition {
    var requiredLevel: UInt16 { Self.featureLevel }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {}
}

/// Gives generic access to the definition inside a `Command`. Using an existential instead would allocate on every
/// access.
protocol CommandVisitor {
    associatedtype Output
    associatedtype Failure: Error = Never
    mutating func visit<Definition: CommandDefinition>(_ command: Definition) throws(Failure) -> Output
}

/// Decodes the command with a given number and wraps it in its `Command` case.
struct CommandDecoder: Sendable {
    let number: UInt8
    let featureLevel: UInt16
    let read: @Sendable (inout ByteReader) throws(CodecError) -> Command

    init<Definition: CommandDefinition>(_ wrap: @escaping @Sendable (Definition) -> Command) {
        number = Definition.number
        featureLevel = Definition.featureLevel
        read = { reader throws(CodecError) in wrap(try Definition(from: &reader)) }
    }

    static let byNumber: [CommandDecoder?] = (0...UInt8.max).map { number in
        Command.decoders.first { $0.number == number }
    }
}

extension Command {
    /// The feature level that the cluster must reach before the command may be proposed.
    public var featureLevel: UInt16 {
        var finder = LevelFinder()
        return accept(&finder)
    }
}

private struct LevelFinder: CommandVisitor {
    func visit<Definition: CommandDefinition>(_ command: Definition) -> UInt16 { command.requiredLevel }
}

extension ByteWriter: CommandVisitor {
    mutating func visit<Definition: CommandDefinition>(_ command: Definition) {
        byte(Definition.number)
        command.write(to: &self)
    }
}
