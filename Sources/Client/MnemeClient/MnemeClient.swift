@_exported import Client
@_exported import JSON

/// `MnemeClient` is the only module that other packages import. `docs/guide/swift-client.md` lists its stable API.
///
/// With the package trait `TLS`, this target also depends on the `TLS` target, which enables `https` endpoints.
extension MemoryClient {
    /// Creates a client from a list of endpoints. Connections are opened on first use.
    /// - Parameters:
    ///   - endpoints: A comma-separated list of `host:port`, `http://host:port`, `https://host:port` or `unix:/path`.
    ///   - trust: If given, TLS is used for every TCP endpoint that does not start with `http://`.
    /// - Throws: `EndpointError` for the first invalid or duplicate endpoint, or if the list is empty.
    public init(
        _ endpoints: String, trust: ClientTrust? = .ofEnvironment, options: ClientOptions = ClientOptions()
    ) throws(EndpointError) {
        self.init(endpoints: try Endpoint.list(parsing: endpoints, trust: trust), options: options)
    }
}
