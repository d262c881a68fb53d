import JSON

/// One subscription to resource changes. It encodes notifications in the format of the request's protocol version.
public struct ResourceSubscription: Sendable {
    /// Mneme's own method, which `mneme mcp` calls to poll for resources that changed after a position in the store's
    /// change stream. Positions are the same on all nodes, so no notification is lost when it switches nodes.
    public static let method = "mneme/updated"
    /// The pause between two checks for changes. Changes to a resource within it produce a single notification.
    public static let interval = Duration.milliseconds(250)
    public static let urisMax = 256

    /// The requested URIs that name a valid resource.
    public let uris: [String]
    private let meta: JSONValue?

    /// - Parameter request: A `subscriptions/listen` or `resources/subscribe` request.
    public init(_ request: RPCMessage) throws(RPCError) {
        if request.isStateless {
            uris = try Self.watchable(request.parameters["notifications"]?["resourceSubscriptions"])
            meta = [ProtocolVersion.metaPrefix + "subscriptionId": request.id ?? .null]
        } else {
            uris = try Self.watchable([request.parameters["uri"] ?? .null])
            meta = nil
            if uris.isEmpty { throw ResourceReader.unknownResource(request) }
        }
    }

    static func watchable(_ requested: JSONValue?) throws(RPCError) -> [String] {
        let uris = requested?.arrayValue?.compactMap(\.stringValue) ?? []
        guard uris.count <= urisMax else { throw tooMany }
        var seen = Set<String>()
        return uris.filter { Resource(uri: $0) != nil && seen.insert($0).inserted }
    }

    public static var tooMany: RPCError { RPCError(.invalidParameters, "at most \(urisMax) resources can be watched") }

    public var acknowledgement: [UInt8] {
        let granted: JSONValue = uris.isEmpty ? [:] : ["resourceSubscriptions": .strings(uris)]
        return notification("subscriptions/acknowledged", ["notifications": granted])
    }

    /// Encodes the notification that the resource at `uri` has changed.
    public func updated(_ uri: String) -> [UInt8] { notification("resources/updated", ["uri": .string(uri)]) }

    /// The result that ends a `subscriptions/listen` stream normally.
    public var end: JSONValue { ["_meta": meta ?? [:]] }

    private func notification(_ name: String, _ parameters: JSONValue) -> [UInt8] {
        RPCMessage.encoded(id: nil, "notifications/" + name, parameters.adding("_meta", meta))
    }
}
