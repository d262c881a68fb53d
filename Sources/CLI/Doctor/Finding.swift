import ClusterTools
import JSON

/// The result of one `mneme doctor` check.
public struct Finding: Hashable, Sendable {
    /// The severity of a finding.
    public enum Level: String, Sendable {
        case ok
        /// The subject works now, but is unsafe or will stop working.
        case warning
        /// The subject does not work now.
        case problem
    }

    /// The category of a finding. Scripts depend on these names.
    public enum Check: String, Sendable {
        case files, directory, disk, log, port, node, cluster, clock, certificate, version, keys, encryption, model
        case store, memory, agent, capture
    }

    public var level: Level
    public var check: Check
    public var text: String
    /// How to fix the problem, including the command if there is one. Nil for `ok` findings.
    public var advice: String?

    static func ok(_ check: Check, _ text: String) -> Finding { Finding(level: .ok, check: check, text: text) }

    static func warning(_ check: Check, _ text: String, _ advice: String) -> Finding {
        Finding(level: .warning, check: check, text: text, advice: advice)
    }

    static func problem(_ check: Check, _ text: String, _ advice: String) -> Finding {
        Finding(level: .problem, check: check, text: text, advice: advice)
    }
}

/// All findings of one `mneme doctor` run, with their text and JSON renderings.
public struct Diagnosis: Sendable {
    /// The findings about one subject.
    public struct Section: Sendable {
        /// The machine, a directory, a node or the cluster.
        public var subject: String
        public var findings: [Finding]
    }

    public var sections: [Section] = []

    /// Returns the number of findings with this level in all sections.
    public func count(_ level: Finding.Level) -> Int { sections.flatMap(\.findings).count { $0.level == level } }

    mutating func add(_ subject: String, _ findings: [Finding]) {
        if !findings.isEmpty { sections.append(Section(subject: subject, findings: findings)) }
    }

    public var document: JSONValue {
        let findings = sections.flatMap { section in
            section.findings.map { finding -> JSONValue in
                [
                    "advice": finding.advice.map(JSONValue.string) ?? .null, "check": .string(finding.check.rawValue),
                    "level": .string(finding.level.rawValue), "subject": .string(section.subject),
                    "text": .string(finding.text),
                ]
            }
        }
        return [
            "findings": .array(findings), "problems": .integer(Int64(count(.problem))),
            "warnings": .integer(Int64(count(.warning))),
        ]
    }

    /// Formats the findings for a terminal, ending with the number of problems and warnings.
    public func text(usesColor: Bool) -> String {
        var lines: [String] = []
        for section in sections {
            lines.append(Self.printable(section.subject))
            for finding in section.findings {
                var level = finding.level.rawValue.rightPadded(to: 9)
                if usesColor, finding.level != .ok {
                    level = "\u{1b}[\(finding.level == .problem ? 31 : 33)m\(level)\u{1b}[0m"
                }
                lines.append("  \(level)\(finding.check.rawValue.rightPadded(to: 13))\(Self.printable(finding.text))")
                if let advice = finding.advice { lines.append("-> ".leftPadded(to: 24) + Self.printable(advice)) }
            }
        }
        let counts = [Finding.Level.problem, .warning].filter { count($0) > 0 }.map { level in
            "\(count(level)) \(level.rawValue)\(count(level) == 1 ? "" : "s")"
        }
        return (lines + ["", counts.isEmpty ? "no problems found" : counts.joined(separator: ", ")])
            .joined(separator: "\n")
    }

    /// Escapes text quoted from files and servers, so that it cannot forge an output line or send terminal control
    /// codes.
    private static func printable(_ text: String) -> String { text.replacing("\n", with: " ").escapedLine }
}
