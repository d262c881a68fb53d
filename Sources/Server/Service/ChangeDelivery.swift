// Helpers that webhooks and federation share as consumers of the change stream.

import MnemeStore

extension MemoryService {
    /// Commits a command that the node issues itself, such as a consumer's progress.
    package func commit(_ command: Command, atNanoseconds now: Int64) async throws(ServiceError) {
        _ = try await submit(CommandEnvelope(timeNanoseconds: now, command: command), timeoutMilliseconds: 10_000)
    }
}
