import JSON

/// Assertions for the named cases. A failure reports the expected and the actual value.
extension CaseFixture {
    /// Asserts that a value is as expected, and throws `broken` otherwise.
    func expect(_ what: String, _ seen: JSONValue, is expected: JSONValue) throws(CaseFailure) {
        guard seen == expected else {
            throw .broken("\(what): expected \(expected.text.prefix(300)), saw \(seen.text.prefix(300))")
        }
    }

    /// Verifies that the case has set up its situation, and throws `unprovoked` otherwise, because the case would prove
    /// nothing.
    func requireSetup(_ what: String, _ condition: Bool) throws(CaseFailure) {
        guard condition else { throw .unprovoked(what) }
    }

    /// Reads from every running node concurrently, and asserts that they agree.
    /// - Returns: The common value.
    /// - Throws: `broken` if two nodes return different values.
    @discardableResult
    func everywhere(
        _ what: String, _ read: @escaping @Sendable (CaseNode) async -> JSONValue
    ) async throws(CaseFailure) -> JSONValue {
        let queried = running
        let seen = await concurrently(queried, read)
        guard let first = seen.first else { throw .unprovoked("no node is running") }
        guard seen.allSatisfy({ $0 == first }) else {
            throw .broken("\(what): expected the same on every node, saw \(Self.list(queried, seen))")
        }
        return first
    }

    /// Reads from every running node concurrently, and asserts that each returns the expected value.
    func everywhere(
        _ what: String, is expected: JSONValue, _ read: @escaping @Sendable (CaseNode) async -> JSONValue
    ) async throws(CaseFailure) {
        let queried = running
        let seen = await concurrently(queried, read)
        guard !seen.isEmpty, seen.allSatisfy({ $0 == expected }) else {
            throw .broken(
                "\(what): expected \(expected.text.prefix(300)) on every node, saw \(Self.list(queried, seen))")
        }
    }

    private static func list(_ nodes: [CaseNode], _ seen: [JSONValue]) -> String {
        zip(nodes, seen).map { "\($0.name): \($1.text.prefix(300))" }.joined(separator: ", ")
    }
}
