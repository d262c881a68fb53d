import Client
import ClusterTools
import JSON

/// Says what an export of one namespace omits.
extension StoreClient {
    /// Names the places that may hold more data of the person whose namespace was exported.
    func warnOfPlaces(similarTo namespace: String) async {
        let target = "/api/v2/export/similar?namespace=" + QueryString.percentEncoded(namespace)
        let lists: [JSONValue]
        do { lists = try await onEachShard { try await $0.get(target) } } catch {
            // The export itself is complete.
            let cause = (error as? ErrorResponse)?.status == 404 ? "a node runs an earlier release" : "\(error)"
            return MemoryOutput.warn("cannot look for data under similar names: \(cause)")
        }
        var shown = Set<[UInt8]>()
        for warning in lists.flatMap(Self.warnings) where shown.insert(Array(warning.utf8)).inserted {
            MemoryOutput.warn(warning)
        }
    }

    private static func warnings(about places: JSONValue) -> [String] {
        func warning(_ kind: String, _ name: String) -> String {
            "not exported: \(kind) \(name), under a similar name. If that is the same person, run: "
                + "mneme export --namespace=\(name.shellWord)"
        }
        let namespaces = places.texts("namespaces").map { warning("the namespace", $0) }
        let spaces = places.texts("spaces").map { warning("the records in", $0) }
        let scopes = places.rows("scopes").map {
            "not exported: the Pydantic AI conversations with the scope '\($0.string("scope"))' in "
                + "\($0.string("root")). If that is the same person, read them with ConversationStore"
        }
        return namespaces + spaces + scopes + [places["warning"]?.stringValue].compactMap(\.self)
    }
}
