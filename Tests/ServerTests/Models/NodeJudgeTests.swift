import Logging
import Synchronization
import Testing

@testable import Server
@testable import TestSupport

/// When a node loads its judge of later facts.
@Suite struct NodeJudgeTests {
    private final class Files: Sendable {
        let directory = Mutex<String?>(nil)
        let loaded = Mutex<[String]>([])
    }

    private struct Damaged: Error {}

    private let files = Files()

    private func makeJudge() -> NodeJudge {
        NodeJudge(
            directory: { [files] in files.directory.withLock { $0 } },
            load: { [files] directory in
                files.loaded.withLock { $0.append(directory) }
                guard directory != "damaged" else { throw Damaged() }
                return ScriptedJudge()
            }, logger: Logger(label: "judge") { _ in SwiftLogNoOpLogHandler() })
    }

    @Test func `the first recall waits for a judge that is loading`() async {
        files.directory.withLock { $0 = "models" }
        #expect(await makeJudge().judge != nil)
    }

    @Test func `files are loaded once when they appear, and damaged ones give no judge`() async {
        let node = makeJudge()
        for (directory, hasJudge) in [(nil, false), ("damaged", false), ("models", true), (nil, true)] {
            files.directory.withLock { $0 = directory }
            node.refresh()
            node.refresh()
            #expect(await (node.judge != nil) == hasJudge)
        }
        #expect(files.loaded.withLock { $0 } == ["damaged", "models"])
    }
}
