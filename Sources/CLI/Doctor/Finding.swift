import ClusterTools
import JSON

/// One thing that the doctor looked at, and how all of them are shown.
public struct Finding: Hashable, Sendable {
    public enum Level: String, Sendable {
        case ok
        /// It works, but will not stay so, or is not safe.
        case warning
        /// It does not work now.
        case problem
    }

    /// Scripts go by these names.
    public enum Check: String, Sendable {
        case files, directory, disk, log, port, node, cluster, clock, certificate, version, keys, encryption
    }

    public var level: Level
    public var check: Check
    public var text: String
    /// What to do, with the command where there is one; nil when all is well.
    public var advice: String?

    static func ok(_ check: Check, _ text: String) -> Finding { Finding(level: .ok, check: check, text: text) }

    static func warning(_ check: Check, _ text: String, _ advice: String) -> Finding {
        Finding(level: .warning, check: check, text: text, advice: advice)
    }

    static func problem(_ check: Check, _ text: String, _ advice: String) -> Finding {
        Finding(level: .problem, check: check, text: text, advice: advice)
    }
}

public struct Diagnosis: Sendable {
    public struct Section: Sendable {
        /// The machine, a directory, a node or the cluster.
        public var subject: String
        public var findings: [Finding]
    }

    public var sections: [Section] = []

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
        return (lines + ["", counts.isEmpty ? "nothing is wrong" : counts.joined(separator: ", ")])
            .joined(separator: "\n")
    }

    /// Texts quote files and servers, which must not be able to forge a line or steer the terminal.
    private static func printable(_ text: String) -> String { text.replacing("\n", with: " ").escapedLine }
}
