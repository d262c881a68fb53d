import Testing

/// Polls until the condition holds, and fails the test at the deadline.
/// - Returns: The time spent waiting.
@discardableResult
public func waitUntil(
    _ what: String, within limit: Duration = .seconds(30), sourceLocation: SourceLocation = #_sourceLocation,
    _ holds: () async throws -> Bool
) async throws -> Duration {
    let start = ContinuousClock.now
    var pause = Duration.milliseconds(2)
    while try await !holds() {
        try #require(
            ContinuousClock.now < start + limit, "not within \(limit): \(what)", sourceLocation: sourceLocation)
        try await Task.sleep(for: pause)
        pause = min(pause * 2, .milliseconds(20))
    }
    return ContinuousClock.now - start
}
