/// Shortens the logs and code that were pasted into a prompt, and keeps its prose.
enum PromptText {
    static let bytesMax = 6_000
    /// A prompt of up to this size stays as it is.
    private static let shortBytesMax = 450
    private static let pastedLineBytesMax = 240

    /// Of each run of pasted lines, the first and the last stay, because they usually name the command or the error.
    static func withoutPastes(_ prompt: String) -> String {
        guard prompt.utf8.count > shortBytesMax else { return prompt }
        var kept = [String]()
        var pasted = [ArraySlice<UInt8>]()
        var isFenced = false
        func endPaste() {
            kept += (pasted.prefix(1) + pasted.dropFirst().suffix(1)).map { ends(of: $0, bytesMax: pastedLineBytesMax) }
            pasted = []
        }
        for line in Array(prompt.utf8).split(separator: UInt8(ascii: "\n")) {
            let text = line.drop { $0 == UInt8(ascii: " ") }
            if text.starts(with: "```".utf8), !text.drop(while: isBacktick).contains(where: isBacktick) {
                isFenced.toggle()
                endPaste()
            } else if isFenced || !isProse(text) {
                pasted.append(text)
            } else {
                endPaste()
                kept.append(String(decoding: text, as: UTF8.self))
            }
        }
        endPaste()
        return ends(of: Array(kept.joined(separator: "\n").utf8)[...], bytesMax: bytesMax)
    }

    private static func isBacktick(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "`") }

    /// Whether at most an eighth of the line is digits and the symbols of code.
    private static func isProse(_ line: ArraySlice<UInt8>) -> Bool {
        let symbols = line.count { byte in
            switch Unicode.Scalar(byte) {
            case "/"...">", "["..."_", "{"..."~", "(", ")", "\"", "$", "&", "@": true
            default: false
            }
        }
        return 8 * symbols <= line.count
    }

    private static func ends(of text: ArraySlice<UInt8>, bytesMax: Int) -> String {
        guard text.count > bytesMax else { return String(decoding: text, as: UTF8.self) }
        let half = (bytesMax - 1) / 2
        let cut = text.prefix(half + 1).lastIndex { !UTF8.isContinuation($0) } ?? text.startIndex
        let head = String(decoding: text[..<cut], as: UTF8.self)
        let tail = String(decoding: text.suffix(half).drop(while: UTF8.isContinuation), as: UTF8.self)
        return head + "\n" + tail
    }
}
