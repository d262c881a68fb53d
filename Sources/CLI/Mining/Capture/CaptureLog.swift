import Foundation

/// The output of the last capture. Captures run in the background, so a failure is reported by a later hook.
public struct CaptureLog {
    public let path: String
    /// The output of the last retries, whose failures have been reported before.
    public let retryPath: String
    private let failurePath: String

    public init(in directory: String) {
        path = directory + "/capture.log"
        retryPath = directory + "/capture-retry.log"
        failurePath = directory + "/capture-failed.log"
    }

    /// Makes way for a new run, and keeps a failure that has not been reported.
    public func rotate() {
        unlink(retryPath)
        if Self.failure(in: path) == nil { unlink(path) } else { rename(path, failurePath) }
    }

    /// Returns the first error of the last failed run, once.
    public func takeFailure() -> String? {
        if Self.failure(in: path) != nil { rotate() }
        defer { unlink(failurePath) }
        return Self.failure(in: failurePath)
    }

    private static func failure(in path: String) -> String? {
        let text = String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
        return text.split(separator: "\n").first { $0.lowercased().hasPrefix("error: ") }.map {
            String($0.dropFirst(7))
        }
    }
}
