import Client
import JSON

/// Reads the chain of corrections of one memory.
extension MemoryClient {
    /// Returns the memories that supersede one in turn, and those that do so by a link of their own.
    package func corrections(of id: String) async throws(ClientError) -> (successors: [String], linked: [String]) {
        let found: JSONValue
        do { found = try await document("GET", StoreClient.path("memories", id) + "?successors=true") } catch {
            guard case .refused(_, 404, _) = error else { throw error }
            return ([], [])
        }
        let linked = found.rows("links")
            .filter {
                $0["relation"] == "supersedes" && $0.string("target_id") == id && $0.string("valid_until").isEmpty
            }
            .map { $0.string("source_id") }
        return (found.texts("successors"), linked)
    }
}
