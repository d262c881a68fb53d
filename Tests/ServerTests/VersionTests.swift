import Foundation
import MnemeStore
import Testing
import Version

/// Checks that the changelog, the packages and the manual describe this build.
@Suite struct VersionTests {
    private func text(of path: String) throws -> String {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/../../"
        return try String(contentsOfFile: root + path, encoding: .utf8)
    }

    @Test func `the newest changelog entry names this version and its feature level`() throws {
        let entries = try text(of: "CHANGELOG.md").components(separatedBy: "\n## ").dropFirst()
        let newest = try #require(entries.first)
        #expect(newest.hasPrefix("\(productVersion)\n\nWrites feature level \(FeatureLevel.max) "))
        let versions = entries.map { entry in String(entry.prefix { !$0.isWhitespace }) }
        #expect(!versions.dropFirst().contains(productVersion), "an earlier release has the same version")
    }

    @Test(arguments: [
        ("clients/python/src/mnemedb/__init__.py", "__version__ = \""),
        ("clients/typescript/package.json", "\"version\": \""),
        ("docs/README.md", "describes version "),
        ("docs/install.md", "dist/mneme-image-"),
        ("packaging/compose.yaml", "MNEME_IMAGE:-mneme:"),
        ("packaging/helm/mneme/Chart.yaml", "\nversion: "),
        ("packaging/helm/mneme/Chart.yaml", "\nappVersion: \""),
    ])
    func `a file that repeats the version has this one`(path: String, prefix: String) throws {
        let hasVersion = try text(of: path).contains(prefix + productVersion)
        #expect(hasVersion, "set the version in \(path) to \(productVersion)")
    }
}
