import Foundation
import TestSupport
import Testing

/// Recall by meaning with the real default models, which are installed while the node runs.
@Suite struct ModelEndToEndTests {
    private static let folders =
        "export XDG_CACHE_HOME=\"$PWD/cache\" XDG_DATA_DIRS=\"$PWD/share\" MNEME_MODEL_DIR= MNEME_EMBEDDINGS=;"
    private static let models = URL(fileURLWithPath: #filePath + "/../../../.build/test-models/mneme").standardized.path

    @Test func `mcp install downloads the model only on request, and otherwise names the command`() async throws {
        try await ProcessFixture.run { fixture in
            let install = "mcp install --client cursor --file mcp.json --yes"
            let empty = "\(Self.folders) export HF_ENDPOINT=ftp://localhost MNEME_CONNECTION=personal; exec"
            try await fixture.expect(0, install, before: empty, says: "run: mneme model fetch")
            try await fixture.expect(1, "\(install) --fetch-model", before: empty, says: "HF_ENDPOINT must be")
            for flag in ["--no-fetch-model", "--fetch-model --dry-run", "--endpoints \(fixture.http(1))"] {
                #expect(try await !fixture.expect(0, "\(install) \(flag)", before: empty).contains("mneme model fetch"))
            }
        }
    }

    @Test(.enabled(if: FileManager.default.fileExists(atPath: models + "/model"), "no model: run `make test-models`"))
    func `an empty recall and doctor name the command, and a model from a system package is loaded`()
        async throws
    {
        try await ProcessFixture.run { fixture in
            try fixture.serve(1, "--rerank off", before: "\(Self.folders) exec")
            let node = "--endpoints \(fixture.http(1))"
            try await waitUntil("the node") { try await fixture.mneme("list \(node)").ended() == .code(0) }
            try await fixture.expect(0, "store -T 'Deploy day' -c 'We deploy on Tuesdays' \(node)")
            let recall = "recall which weekday is the release \(node)"
            try await fixture.expect(0, recall, says: "no memories found", "`mneme model fetch`")
            try await fixture.expect(0, "doctor \(node)", says: "`mneme model fetch`")
            try await fixture.expect(
                0, "doctor --port \(fixture.port(2))", before: "\(Self.folders) exec", says: "-> mneme model fetch")
            try FileManager.default.createDirectory(atPath: fixture.path + "/share", withIntermediateDirectories: true)
            try FileManager.default.createSymbolicLink(
                atPath: fixture.path + "/share/mneme", withDestinationPath: Self.models)
            try await waitUntil("recall by meaning") { try await fixture.expect(0, recall).contains("Tuesdays") }
        }
    }
}
