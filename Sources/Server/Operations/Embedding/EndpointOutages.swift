/// The outages of an embedding endpoint that one kind of request has started since such a request last
/// succeeded.
struct EndpointOutages {
    var count = 0
    /// The last cause. It expires, because a node may have no further request of this kind.
    var cause: (text: String, expiry: ContinuousClock.Instant)?

    /// Whether these requests failed again after a check had succeeded.
    var areRepeated: Bool { count > 1 }
    var problem: String? { cause.flatMap { areRepeated && .now < $0.expiry ? $0.text : nil } }
}
