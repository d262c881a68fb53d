// Endpoints, connections and answers are part of the client's surface; they live in a target of their own, because
// nodes speak to other stores with them too.

@_exported import MnemeHTTPClient
