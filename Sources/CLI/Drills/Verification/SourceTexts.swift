import ClusterTools
import Foundation
import Posix

/// The title and content of one memory that the demo stores.
public struct SourceText: Hashable, Sendable {
    public var title: String
    public var content: String
}

/// Real text for the demo: the descriptions of this machine's installed packages, or else its documentation.
///
/// The texts are split and cleaned, but never generated.
public struct SourceTexts: Hashable, Sendable {
    /// A plural noun phrase for the texts, such as "package descriptions".
    public var kind: String
    public var texts: [SourceText]
    /// Example recall queries that match some of these texts.
    public var queries: [String]

    private static let outputBytesMax = 16 << 20
    private static let contentBytesMax = 8192
    private static let textsMin = 30

    /// Collects texts from this machine, preferring package descriptions.
    /// - Parameter count: The number of texts wanted. Fewer are returned if the machine has no more.
    /// - Throws: `ToolError` if too few texts are found.
    public static func find(_ count: Int) throws(ToolError) -> SourceTexts {
        let packages = packageDescriptions(count)
        if packages.count >= min(count, 100) {
            return SourceTexts(
                kind: "package descriptions", texts: packages,
                queries: [
                    "library for data compression", "secure connections with TLS certificates",
                    "tools to build and link programs",
                ])
        }
        let paragraphs = documentation(count)
        guard paragraphs.count >= textsMin else {
            throw ToolError("found neither package descriptions nor \(textsMin) paragraphs of documentation")
        }
        return SourceTexts(
            kind: "paragraphs of documentation", texts: paragraphs,
            queries: ["free software license", "copyright holders and contributors", "how to install and configure"])
    }

    /// Returns the dpkg description of each installed package, up to `count`.
    static func packageDescriptions(_ count: Int) -> [SourceText] {
        let format = "${binary:Package}\u{1f}${Description}\u{1e}"
        guard
            let output = CommandCapture.output(
                of: "dpkg-query", ["-W", "-f=\(format)"], bytesMax: outputBytesMax)
        else { return [] }
        var texts: [SourceText] = []
        for record in output.split(separator: 0x1e) where texts.count < count {
            let fields = record.split(separator: 0x1f, maxSplits: 1)
            guard fields.count == 2, let title = cleaned(Array(fields[0])), let content = cleaned(Array(fields[1]))
            else { continue }
            texts.append(SourceText(title: title, content: content))
        }
        return texts
    }

    /// Returns up to `count` paragraphs from the text files under `roots`.
    static func documentation(
        _ count: Int, roots: [String] = ["docs", "README.md", "/usr/share/common-licenses", "/usr/share/doc"]
    ) -> [SourceText] {
        var texts: [SourceText] = []
        for root in roots {
            for path in files(below: root) {
                guard texts.count < count else { return texts }
                texts += paragraphs(of: path).prefix(count - texts.count)
            }
        }
        return texts
    }

    private static func files(below root: String) -> [String] {
        var isDirectory: ObjCBool = false
        guard FileManager.default.fileExists(atPath: root, isDirectory: &isDirectory) else { return [] }
        guard isDirectory.boolValue else { return [root] }
        let names = FileManager.default.enumerator(atPath: root)?.compactMap { $0 as? String } ?? []
        return names.sorted().map { "\(root)/\($0)" }
    }

    private static func paragraphs(of path: String) -> [SourceText] {
        guard !path.hasSuffix(".gz"), let handle = FileHandle(forReadingAtPath: path) else { return [] }
        let data: Data
        do {
            data = try handle.read(upToCount: 1 << 20) ?? Data()
        } catch {
            // Skip directories and unreadable files; other files can supply the text.
            return []
        }
        guard let text = cleaned(Array(data), bytesMax: data.count) else { return [] }
        var texts: [SourceText] = []
        for paragraph in text.components(separatedBy: "\n\n") where paragraph.utf8.count >= 80 {
            guard let content = cleaned(Array(paragraph.utf8)) else { continue }
            texts.append(SourceText(title: "\(path) §\(texts.count + 1)", content: content))
        }
        return texts
    }

    /// Converts bytes to text that a memory may hold, removing control characters except newline and tab. Returns nil
    /// if the input is invalid UTF-8, too long or only whitespace.
    private static func cleaned(_ bytes: [UInt8], bytesMax: Int = contentBytesMax) -> String? {
        guard bytes.count <= bytesMax, let text = String(validating: bytes, as: UTF8.self) else { return nil }
        let scalars = text.unicodeScalars.filter { scalar in
            scalar == "\n" || scalar == "\t" || scalar.properties.generalCategory != .control
        }
        let result = String(String.UnicodeScalarView(scalars)).trimmingCharacters(in: .whitespacesAndNewlines)
        return result.isEmpty ? nil : result
    }
}
