/// Gives rows their vectors after their writes were answered. The leader computes and proposes, on cores that nothing
/// else wants; every replica stores what it proposed.
///
/// A memory's text may change while its vector is computed. The command therefore names the text that the vector was
/// made from, and apply ignores the vector if the row holds another.
import Foundation
import Logging
import NIOCore
import NIOPosix
import Operations
import Raft
import StateMachine

struct EmbeddingBacklog: Sendable {
    /// Texts that one thread takes for one command: a fraction of a second's work.
    private static let portion = 16
    private static let threadCount = min(4, System.coreCount)
    private static let pause = Duration.milliseconds(100)
    /// This pause is longer because a full disk or a lost majority lasts a while, and scanning all rows is costly.
    private static let pauseAfterFailure = Duration.seconds(5)

    let service: MemoryCluster
    let store: MemoryStore
    let embedding: EmbeddingService
    let isLeader: @Sendable () -> Bool
    let clock: any Clock
    let logger: Logger

    /// Works off the backlog until the task is cancelled.
    func run() async {
        let threads = NIOThreadPool(numberOfThreads: Self.threadCount)
        threads.start()
        let pace = BacklogPace(appliedIndex: { [store] in store.applied().index })
        var hasLooked = false
        var pause = Self.pause
        while !Task.isCancelled {
            do { try await Task.sleep(for: pause) } catch { break }
            pause = Self.pause
            if let note = store.takeVectorNote() { logger.warning("vectors: \(note)") }
            guard isLeader(), service.hasBaseline() else {
                hasLooked = false
                continue
            }
            do {
                if !hasLooked { try await lookAtAll() }
                hasLooked = true
                while try await pace.paced({ try await next(threads) }), !Task.isCancelled, isLeader() {}
                if store.takeRowsWithoutVectorOverflow() { hasLooked = false }
            } catch {
                // Whoever leads next looks at everything.
                hasLooked = false
                pause = Self.pauseAfterFailure
                logger.debug("vectors were put off: \(error)")
            }
        }
        do { try await threads.shutdownGracefully() } catch {
            logger.debug("the embedding threads did not end: \(error)")
        }
    }

    /// No read runs on the threads that compute: it may have to commit for the apply lane, which would wait for them.
    private func lookAtAll() async throws {
        store.noticeWithoutVector(try await service.read { (reader) throws(StoreError) in try reader.allRows() })
    }

    /// - Returns: whether there may be more to do.
    private func next(_ threads: NIOThreadPool) async throws -> Bool {
        // The newest rows get a share, so that what is stored during an import does not wait for the end of it.
        let limit = Self.portion * Self.threadCount
        let rows = store.takeRowsWithoutVector(limit: limit, newest: limit / 4)
        guard !rows.isEmpty else { return false }
        let texts = try await service.read { (reader) throws(StoreError) in try reader.embeddedTexts(rows: rows) }
        guard !texts.isEmpty else { return true }
        let portions = stride(from: 0, to: texts.count, by: Self.portion).map { start in
            Array(texts[start...].prefix(Self.portion))
        }
        let items = try await withThrowingTaskGroup(of: [SetVectorsCommand.Item].self) { group in
            for portion in portions { group.addTask { try await threads.runIfActive { compute(portion) } } }
            return try await group.reduce(into: [], +=)
        }
        let command = SetVectorsCommand(model: embedding.model.tag, items: items)
        _ = try await service.submit(
            CommandEnvelope(timeNanoseconds: clock.wallNanoseconds(), command: .setVectors(command)),
            timeoutMilliseconds: 10_000)
        return true
    }

    private func compute(_ texts: [(id: String, text: String)]) -> [SetVectorsCommand.Item] {
        #if canImport(Glibc)
        // On Linux this lowers the priority of this thread alone. Where it is refused, writes only get less of the cores.
        _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, 10)
        #endif
        return zip(texts, embedding.compute(texts.map(\.text))).map {
            .init(id: $0.id, entry: EmbeddingService.entry($0.text, $1))
        }
    }
}
