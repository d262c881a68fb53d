// Re-exports endpoints, connections and responses, which are part of the client's API. They are in a separate target
// because the server also uses them to contact peers.

@_exported import MnemeHTTPClient
