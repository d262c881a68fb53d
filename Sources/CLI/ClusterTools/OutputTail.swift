import Foundation

/// Reads the last lines of a node's log after the node has exited.
///
/// The lines go into error messages, so reading never throws: a missing or unreadable log yields a short note instead.
enum OutputTail {
    private static let linesMax = 6
    private static let bytesMax: UInt64 = 8192

    /// Returns a suffix for an error message: the log's path and its last lines, or the reason why there are none.
    static func text(of path: String) -> String {
        // The handle closes its descriptor when it is deallocated.
        guard let handle = FileHandle(forReadingAtPath: path) else { return " (no log at \(path))" }
        var bytes: [UInt8] = []
        do {
            let end = try handle.seekToEnd()
            try handle.seek(toOffset: end > bytesMax ? end - bytesMax : 0)
            bytes = Array(try handle.readToEnd() ?? Data())
        } catch {
            return " (its log \(path) cannot be read: \(error.localizedDescription))"
        }
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n").suffix(linesMax)
        guard !lines.isEmpty else { return " (its log \(path) is empty)" }
        return "; its log \(path) ends with:" + lines.map { "\n    " + $0 }.joined()
    }
}
