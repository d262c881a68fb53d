import Client
import ClusterTools
import JSON

/// Says what an export of one namespace omits.
extension StoreClient {
    /// Names the places that may hold more data of the person whose namespace was exported.
    func warnOfPlaces(similarTo namespace: String) async {
        let target = "/api/v2/export/similar?namespace=" + QueryString.percentEncoded(namespace)
        // The export is complete, so a shard that is down must not delay the command for the whole timeout.
        var brief = options
        brief.callTimeoutMilliseconds = max(1, options.callTimeoutMilliseconds / 10)
        let store = StoreClient(endpoints: endpoints, options: brief, node: node)
        let lists: [JSONValue]
        do { lists = try await store.onEachShard { try await $0.get(target) } } catch {
            return Console.error(block: "warning: cannot look for data under similar names: \(error)")
        }
        var shown = Set<[UInt8]>()
        for warning in lists.flatMap(Self.warnings) where shown.insert(Array(warning.utf8)).inserted {
            MemoryOutput.warn(warning)
        }
    }

    private static func warnings(about places: JSONValue) -> [String] {
        let scopes = places.rows("scopes").map {
            "the Pydantic AI conversations with the scope '\($0.string("scope"))' in \($0.string("root"))"
        }
        let names =
            places.texts("namespaces").map { "the namespace " + $0 }
            + places.texts("spaces").map { "the records in " + $0 }
        let warnings = (names + scopes).map {
            "not exported: \($0), under a similar name, which may be the same person"
        }
        return warnings + [places["warning"]?.stringValue].compactMap(\.self)
    }
}
