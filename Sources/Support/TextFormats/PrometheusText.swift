/// A writer for the Prometheus text exposition format, version 0.0.4.
///
/// The syntax is specified at prometheus.io under "Text-based format".
public struct PrometheusText: Sendable {
    public static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    public private(set) var bytes: [UInt8] = []
    private let prefix: String
    private let commonLabels: [(String, String)]

    /// Creates a writer that starts every name with `prefix`, and every sample's labels with `labels`.
    public init(prefix: String = "", labels: [(String, String)] = []) {
        self.prefix = prefix
        commonLabels = labels
    }

    public var string: String { String(decoding: bytes, as: UTF8.self) }

    /// The type of a metric family.
    public enum Kind: String, Sendable { case counter, gauge, histogram }

    /// Writes the HELP and TYPE lines of a metric family. Write its samples next.
    public mutating func family(_ name: String, _ kind: Kind, _ help: String) {
        bytes.append(contentsOf: "# HELP \(prefix)\(name) \(help)\n# TYPE \(prefix)\(name) \(kind.rawValue)\n".utf8)
    }

    /// Writes a family that has one sample, or none if `value` is nil.
    public mutating func metric(_ name: String, _ kind: Kind, _ help: String, _ value: (some Numeric)?) {
        family(name, kind, help)
        if let value { sample(name, value) }
    }

    /// Appends one sample line.
    public mutating func sample(_ name: String, labels: [(String, String)] = [], _ value: some Numeric) {
        sample(name, labels: labels, text: "\(value)")
    }

    /// Appends one sample line whose value is already formatted.
    public mutating func sample(_ name: String, labels: [(String, String)], text: String) {
        let labels = commonLabels + labels
        bytes.append(contentsOf: (prefix + name).utf8)
        if !labels.isEmpty {
            let pairs = labels.map { "\($0.0)=\"\(PrometheusText.escaped($0.1))\"" }
            bytes.append(contentsOf: "{\(pairs.joined(separator: ","))}".utf8)
        }
        bytes.append(contentsOf: " \(text)\n".utf8)
    }

    /// Appends text that is already in exposition format and ends with a newline.
    public mutating func append(_ text: String) { bytes.append(contentsOf: text.utf8) }

    private static func escaped(_ value: String) -> String {
        var result = ""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\\": result += "\\\\"
            case "\"": result += "\\\""
            case "\n": result += "\\n"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
