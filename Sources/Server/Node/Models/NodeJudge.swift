import Embedding
import Logging
import MnemeStore
import NIOPosix
import Service
import Synchronization

/// A node's judge of later facts, which loads in the background once the files that it needs are installed.
final class NodeJudge: Sendable {
    private typealias Loading = Task<(any FactJudging)?, Never>

    private static let pause = Duration.seconds(1)

    private let directory: @Sendable () -> String?
    private let load: @Sendable (_ directory: String) throws -> any FactJudging
    private let logger: Logger
    private let state = Mutex<(directory: String?, loading: Loading?)>((nil, nil))

    /// - Parameter directory: Returns the folder of the default reranker, or nil while the node cannot use a judge.
    init(
        directory: @escaping @Sendable () -> String?,
        load: @escaping @Sendable (String) throws -> any FactJudging = { try TextJudge(directory: $0) }, logger: Logger
    ) {
        self.directory = directory
        self.load = load
        self.logger = logger
        refresh()
    }

    /// Waits for a judge that is loading, so that the first recalls get the same order as later ones.
    var judge: (any FactJudging)? {
        get async { await state.withLock { $0.loading }?.value }
    }

    /// Runs until the task is cancelled.
    func run(_ activity: Activity) async {
        let listener = activity.makeListener()
        while await listener.wait(atLeast: Self.pause) { refresh() }
    }

    /// Starts to load the judge if its files have appeared. If they were removed, the loaded one stays.
    func refresh() {
        let found = directory()
        state.withLock { state in
            guard exchange(&state.directory, with: found) != found, let found else { return }
            state.loading = Task { [load, logger] in
                // Loading reads whole files, so it must not run on the cooperative thread pool.
                do { return try await NIOThreadPool.singleton.runIfActive { try load(found) } } catch {
                    logger.warning("changed facts keep their order: \(error); run `mneme model fetch`")
                    return nil
                }
            }
        }
    }
}

extension TextJudge: FactJudging {}
