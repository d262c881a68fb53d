/// The OpenAPI description of the watch route.
enum WatchDescriptions {
    private static let query: Shape = [
        "namespace?": .text.described("`team`, `team/**` for its subtree, or `**`, the default."),
        "after?": .text.described("An event's id, or the `X-Mneme-Position` of a read. The default is now."),
    ]

    private static let events = Shape.text.described(
        """
        Server-sent events. Each change has its position as `id`, and as `data` a JSON object with `kind`, `id`, \
        `namespace`, `title`, `agent_id`, `version` and `at`, and for a record `space` and `key`. A block without data \
        reports progress. An event named `error` ends the stream.
        """)

    static let all = [
        RouteDescription(
            "GET /api/v2/watch", "watch", "Follow the changes after a position; 410 if they cannot be served",
            query: query, responses: [200: events, 410: ["error": .text]]
        ).with(\.mediaTypes.response, "text/event-stream")
            .with(\.headers, ["Last-Event-ID?": .text.described("A position. It takes precedence over `after`.")])
    ]
}
