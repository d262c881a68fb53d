import Foundation

/// Decodes the content of a key file, for the modules that a program of `MnemeClient` contains.
package enum KeyText {
    /// The cause and the remedy for content that `decoded` refuses.
    package static let notUTF8 = "not UTF-8: save it as UTF-8"

    /// Returns UTF-8 without its byte-order mark, or nil for another encoding.
    package static func decoded(_ content: Data) -> String? {
        // UTF-16 without a mark can be valid UTF-8, but has null bytes.
        content.contains(0) ? nil : String(data: content, encoding: .utf8)
    }
}
