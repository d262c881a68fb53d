import JSON

/// The messages of one subscription to resources, in the form of its era.
public struct Notices: Sendable {
    /// Mneme's own method, by which `mneme mcp` asks which resources changed after a position. Positions are equal on all
    /// nodes, so no notice is lost when it moves to another one.
    public static let method = "mneme/updated"
    /// The changes of this long make one notice.
    public static let interval = Duration.milliseconds(250)
    public static let urisMax = 256

    /// The addresses that were asked for and can change.
    public let uris: [String]
    private let meta: JSONValue?

    /// - Parameter request: `subscriptions/listen` or `resources/subscribe`.
    public init(_ request: RPCMessage) throws(RPCError) {
        if request.isStateless {
            uris = try Self.watchable(request.parameters["notifications"]?["resourceSubscriptions"])
            meta = [Revision.metaPrefix + "subscriptionId": request.id ?? .null]
        } else {
            uris = try Self.watchable([request.parameters["uri"] ?? .null])
            meta = nil
            if uris.isEmpty { throw ResourceReads.unknownResource(request) }
        }
    }

    static func watchable(_ asked: JSONValue?) throws(RPCError) -> [String] {
        let uris = asked?.arrayValue?.compactMap(\.stringValue) ?? []
        guard uris.count <= urisMax else { throw tooMany }
        var seen = Set<String>()
        return uris.filter { Resource(uri: $0) != nil && seen.insert($0).inserted }
    }

    public static var tooMany: RPCError { RPCError(.invalidParameters, "at most \(urisMax) resources can be watched") }

    public var acknowledgement: [UInt8] {
        let granted: JSONValue = uris.isEmpty ? [:] : ["resourceSubscriptions": .strings(uris)]
        return notification("subscriptions/acknowledged", ["notifications": granted])
    }

    public func updated(_ uri: String) -> [UInt8] { notification("resources/updated", ["uri": .string(uri)]) }

    /// The result with which a listen ends in good order.
    public var end: JSONValue { ["_meta": meta ?? [:]] }

    private func notification(_ name: String, _ parameters: JSONValue) -> [UInt8] {
        RPCMessage.encoded(id: nil, "notifications/" + name, parameters.adding("_meta", meta))
    }
}
