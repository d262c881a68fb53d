/// A sleep for loops that end when their task is cancelled.
extension Task where Success == Never, Failure == Never {
    /// - Returns: False if the task was cancelled.
    @discardableResult
    package static func pause(for duration: Duration) async -> Bool {
        // The sleep fails only if the task is cancelled.
        do { try await Task.sleep(for: duration) } catch { return false }
        return true
    }
}
