import Foundation
import JSON

/// Gives a grant to the tokens whose claims meet all conditions: `write:ops/** if groups=ops and scope=mneme`.
struct ClaimRule {
    typealias Condition = (claim: String, value: String)

    private static let placeholder = "{agent}"

    private let template: Grant
    private(set) var conditions: [Condition] = []

    init(parsing text: String) throws(OperationError) {
        func failure(_ problem: String) -> OperationError {
            .invalid("rule '\(Validation.shortened(text))': \(problem)")
        }
        let halves = text.split(separator: " if ", maxSplits: 1).map { WrittenText.trimmed(String($0)) }
        guard halves.count == 2, let colon = halves[0].firstIndex(of: ":") else {
            throw failure("it must have the form 'write:ops/** if groups=ops and scope=mneme'")
        }
        let roles = halves[0][..<colon].components(separatedBy: ",").map { WrittenText.trimmed($0) }
        template = try Grant(json: ["may": .strings(roles), "in": .string(String(halves[0][colon...].dropFirst()))])
        // A misspelled placeholder would give all users one namespace, and a part of a name could equal another's.
        let literals = template.pattern.components(separatedBy: "/").filter { $0 != Self.placeholder }
        guard template.pattern != "*", !literals.joined().contains(where: { "{},".contains($0) }) else {
            throw failure("give one namespace, NAME/** or **; only a whole part between slashes can be {agent}")
        }
        var rest = String?.some(halves[1])
        while let text = rest {
            guard let (condition, next) = Self.splitQuoted(text) ?? Self.splitUnquoted(text),
                !condition.claim.contains(" "), !condition.claim.hasSuffix("!")
            else {
                throw failure(
                    "a condition is CLAIM=VALUE, CLAIM=PREFIX* or CLAIM=\"THIS and THAT\"; for an alternative, add a rule"
                )
            }
            conditions.append(condition)
            rest = next
        }
    }

    /// Whether a value begins with a double quote that did not enclose it. A name may begin with an apostrophe.
    var hasStrayQuote: Bool {
        conditions.contains { $0.value.prefix(1).contains(where: "\"“”„".contains) }
    }

    /// Whether the text seems to join conditions by a word in capitals, which is read as part of a value.
    static func hasCapitalOperator(_ text: String) -> Bool {
        text.replacing(/"[^"]*"/, with: "").contains(/\s(?:AND|And|OR|Or)\s+[^\s=]+\s*=/)
    }

    /// Returns `people/` for a rule with the pattern `people/{agent}/**`, and nil for one without the placeholder.
    static func personalPrefix(of text: String) -> String? {
        let parts = text.drop { $0 != ":" }.dropFirst().components(separatedBy: placeholder)
        return parts.count > 1 ? WrittenText.trimmed(parts[0]) : nil
    }

    private static func splitQuoted(_ text: String) -> (Condition, rest: String?)? {
        guard text.contains(where: "\"'".contains),
            let match = text.wholeMatch(of: /\s*([^\s=]+)\s*=\s*("[^"]+"|'[^']+')(\*?)(?:\s* and (.*))?/)
        else { return nil }
        let value = String(match.output.2.dropFirst().dropLast() + match.output.3)
        guard !value.dropLast().contains("*") else { return nil }
        return ((String(match.output.1), value), match.output.4.map(String.init))
    }

    private static func splitUnquoted(_ text: String) -> (Condition, rest: String?)? {
        let parts = text.split(separator: " and ", maxSplits: 1, omittingEmptySubsequences: false)
        let sides = (parts.first ?? "").split(separator: "=", maxSplits: 1).map { WrittenText.trimmed(String($0)) }
        guard sides.count == 2, !sides.contains(""), !sides[1].hasPrefix("="), !sides[1].dropLast().contains("*"),
            !sides[1].components(separatedBy: " or ").dropFirst().joined().contains("=")
        else { return nil }
        return ((sides[0], sides[1]), parts.dropFirst().first.map(String.init))
    }

    /// A grant that includes those of all agents.
    var widestGrant: Grant {
        let parts = template.pattern.components(separatedBy: Self.placeholder)
        return parts.count == 1 ? template : Grant(template.roles, in: parts[0] + Grant.everywhere)
    }

    func grant(for agent: String) -> Grant {
        Grant(template.roles, in: template.pattern.replacing(Self.placeholder, with: agent))
    }

    func matches(_ claims: JSONObject) -> Bool {
        conditions.allSatisfy { name, wanted in
            Self.values(of: name, in: claims).contains {
                wanted.hasSuffix("*")
                    ? $0.utf8.starts(with: wanted.utf8.dropLast()) : $0.utf8.elementsEqual(wanted.utf8)
            }
        }
    }

    /// Returns the texts with which a condition on this claim is compared.
    static func values(of name: String, in claims: JSONObject) -> [String] {
        guard let value = claim(name, in: claims) ?? (name == "scope" ? claims["scp"] : nil) else { return [] }
        if name == "scope", let list = value.stringValue { return list.split(separator: " ").map(String.init) }
        return (value.arrayValue ?? [value]).compactMap { $0.stringValue ?? $0.boolValue?.description }
    }

    /// Finds a claim by its name, or by a JSON Pointer (RFC 6901) if the name starts with a slash.
    static func claim(_ name: String, in claims: JSONObject) -> JSONValue? {
        guard name.hasPrefix("/") else { return claims[name] }
        return name.components(separatedBy: "/").dropFirst().reduce(JSONValue?.some(.object(claims))) { value, step in
            if let list = value?.arrayValue, let index = Int(step), list.indices.contains(index) { return list[index] }
            return value?[step.replacing("~1", with: "/").replacing("~0", with: "~")]
        }
    }
}
