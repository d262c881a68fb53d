import MnemeHTTPClient
import Operations

/// The shared index that a node asks which shards hold the best matches of a recall.
public struct SharedIndexOptions: Sendable {
    public static let shardsDefault = 16

    private let endpoint: Endpoint
    private let key: ModelAPIKey
    private let shardsMax: Int

    /// Validates the flags of `mneme serve`, and reads the key from the environment.
    /// - Returns: Nil without a URL.
    public init?(url: String?, shardsMax: Int?, environment: [String: String]) throws(ServeConfiguration.Problem) {
        guard let url else {
            guard shardsMax == nil else { throw .init("--shared-index-shards needs --shared-index URL") }
            return nil
        }
        self.shardsMax = shardsMax ?? Self.shardsDefault
        guard self.shardsMax >= 1 else { throw .init("--shared-index-shards must be at least 1") }
        // The error would quote the text, which may be the database's URL with its password.
        guard let endpoint = try? Endpoint(parsing: url) else {
            throw .init(
                "--shared-index must be the address of `mneme-index run --listen`, such as http://10.0.0.9:9278")
        }
        let key: ModelAPIKey?
        do { key = try ModelAPIKey(variable: SharedIndexClient.keyVariable, in: environment) } catch {
            throw .init(error.description)
        }
        guard let key else {
            throw .init("--shared-index needs the key that mneme-index has; set \(SharedIndexClient.keyVariable)")
        }
        self.endpoint = endpoint
        self.key = key
    }

    func client() -> SharedIndexClient { SharedIndexClient(endpoint, key: key, shardsMax: shardsMax) }
}
