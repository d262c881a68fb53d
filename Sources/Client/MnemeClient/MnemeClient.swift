@_exported import Client
@_exported import JSON

/// The one module that a program in another package imports; `docs/client.md` lists the names that stay.
///
/// With the trait `TLS` this target depends on the target of that name, which is all that `https` endpoints need.
extension MemoryClient {
    /// Makes no connection yet.
    /// - Parameters:
    ///   - endpoints: a comma list of `host:port`, `http://host:port`, `https://host:port` or `unix:/path`.
    ///   - trust: if given, TLS is spoken to every endpoint that does not say `http://`.
    /// - Throws: `EndpointError` for the first endpoint that cannot be read, a repeated one, or an empty list.
    public init(
        _ endpoints: String, trust: ClientTrust? = .ofEnvironment, options: ClientOptions = ClientOptions()
    ) throws(EndpointError) {
        self.init(endpoints: try Endpoint.list(parsing: endpoints, trust: trust), options: options)
    }
}
