import Client
import StoreAccess

/// The titles that `watch` and `undo` print.
extension MemoryClient {
    /// Returns the title that `list` shows for a memory, or showed before its removal. A change has only the stored
    /// title, which may quote a text that was edited out.
    /// - Returns: `stored` if the memory's text cannot be read.
    func shownTitle(of id: String, stored: String?) async -> String? {
        guard stored != nil else { return nil }
        do { return try await history(id: id, limit: 1)?.versions.first?.memory.withShownTitle.title ?? stored } catch {
            return stored
        }
    }
}
