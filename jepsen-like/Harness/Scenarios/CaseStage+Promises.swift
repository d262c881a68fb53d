import JSON

/// What the cases demand.
///
/// The checks ask every node, and report what was expected and what was seen.
extension CaseStage {
    /// A promise about one answer.
    func expect(_ what: String, _ seen: JSONValue, is expected: JSONValue) throws(CaseFailure) {
        guard seen == expected else {
            throw .broken("\(what): expected \(expected.text.prefix(300)), saw \(seen.text.prefix(300))")
        }
    }

    /// The situation that the case is about; without it the case proves nothing.
    func provoked(_ what: String, _ isSo: Bool) throws(CaseFailure) {
        guard isSo else { throw .unprovoked(what) }
    }

    /// Reads through every running node at the same time.
    /// - Returns: what all of them say.
    /// - Throws: `broken` when two say different things.
    @discardableResult
    func everywhere(
        _ what: String, _ read: @escaping @Sendable (CaseNode) async -> JSONValue
    ) async throws(CaseFailure) -> JSONValue {
        let asked = running
        let seen = await atOnce(asked, read)
        guard let first = seen.first else { throw .unprovoked("no node runs") }
        guard seen.allSatisfy({ $0 == first }) else {
            throw .broken("\(what): expected the same on every node, saw \(Self.list(asked, seen))")
        }
        return first
    }

    /// Reads through every running node at the same time; all have to give this answer.
    func everywhere(
        _ what: String, is expected: JSONValue, _ read: @escaping @Sendable (CaseNode) async -> JSONValue
    ) async throws(CaseFailure) {
        let asked = running
        let seen = await atOnce(asked, read)
        guard !seen.isEmpty, seen.allSatisfy({ $0 == expected }) else {
            throw .broken(
                "\(what): expected \(expected.text.prefix(300)) on every node, saw \(Self.list(asked, seen))")
        }
    }

    private static func list(_ nodes: [CaseNode], _ seen: [JSONValue]) -> String {
        zip(nodes, seen).map { "\($0.name): \($1.text.prefix(300))" }.joined(separator: ", ")
    }
}
