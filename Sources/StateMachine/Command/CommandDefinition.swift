/// A definition says all there is to say about one command: its number, its level, its bytes and its effect.
///
/// None of the four may change once the command has been in a log, because every replay has to reach the same digest.
protocol CommandDefinition: CommandBody {
    /// This byte names the command in the log. No number is ever reused.
    static var number: UInt8 { get }
    /// The command may be proposed once the cluster has reached this level.
    static var featureLevel: UInt16 { get }

    /// Replaces the namespaces that the command names by the spelling that the store has for them already.
    mutating func spellNamespaces(in context: ApplyContext) throws(StoreError)

    /// Checks every reason to refuse before it changes a row, because nothing is rolled back for one command.
    /// - Throws: only when the store has failed, which stops the node. A refusal is an outcome.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome
}

extension CommandDefinition {
    mutating func spellNamespaces(in context: ApplyContext) throws(StoreError) {}
}

/// A visitor works on the definition inside a `Command`. An existential would cost an allocation for every look at it.
protocol CommandVisitor {
    associatedtype Answer
    associatedtype Failure: Error = Never
    mutating func visit<Definition: CommandDefinition>(_ command: Definition) throws(Failure) -> Answer
}

/// A decoder leads from the number of a command to its case.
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
    /// The command may be proposed once the cluster has reached this level.
    public var featureLevel: UInt16 {
        var finder = LevelFinder()
        return accept(&finder)
    }
}

private struct LevelFinder: CommandVisitor {
    func visit<Definition: CommandDefinition>(_ command: Definition) -> UInt16 { Definition.featureLevel }
}

extension ByteWriter: CommandVisitor {
    mutating func visit<Definition: CommandDefinition>(_ command: Definition) {
        byte(Definition.number)
        command.write(to: &self)
    }
}
