import Client
import ClusterTools
import PersonalNode
import Posix

/// Says which store an agent's entry names.
extension ServerEntry {
    /// Whether it names no store, so that its tools use the default connection.
    public var followsDefault: Bool {
        self[.endpoints] == nil
            && self[.connection] ?? SavedConnections.followsDefault == SavedConnections.followsDefault
    }
}

/// Where a command or an agent keeps its memories, so that two of them can be compared.
public enum StoreLocation: Equatable, Sendable, CustomStringConvertible {
    case personal(directory: String)
    /// A comma-separated list of endpoints.
    case nodes(String)
    /// A store behind a URL or another program, or a connection that is not saved.
    case unknown(String)

    /// Finds the store of an agent. Clients pass on little of the user's environment, so only its home is used.
    public init(of entry: ServerEntry, _ environment: [String: String]) throws(ToolError) {
        let environment = entry.environment.merging(["HOME": PersonalDirectory.home(environment)]) { own, _ in own }
        if let intermediary = entry.intermediary {
            self = .unknown("the store behind \(intermediary)")
        } else if let endpoints = entry[.endpoints] {
            self = .nodes(endpoints)
        } else {
            let saved = try SavedConnections(environment)
            guard let name = saved.resolving(entry[.connection]), name != SavedConnections.personal else {
                self = .personal(directory: PersonalDirectory.standard(environment).path)
                return
            }
            self = saved.byName[name].map { .nodes($0.endpoints) } ?? .unknown("the missing connection '\(name)'")
        }
    }

    public var description: String {
        switch self {
        case .personal(let directory): "your personal node in \(directory)"
        case .nodes(let endpoints): "the nodes at \(endpoints)"
        case .unknown(let text): text
        }
    }

    /// The addresses of the nodes, without the differences of spelling.
    public var addresses: Set<String> {
        switch self {
        case .personal(let directory): return [PersonalDirectory(path: directory).endpoint.description]
        case .nodes(let text): return Endpoint.addresses(in: text)
        case .unknown(let text): return [text]
        }
    }

    /// Whether the two have no node in common. Nothing is known about a store behind an intermediary.
    public func isApart(from other: StoreLocation) -> Bool {
        if case .unknown = self { return false }
        return addresses.isDisjoint(with: other.addresses)
    }
}
