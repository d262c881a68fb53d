import Foundation

/// Names that look alike and have other bytes: `é` is one character to most keyboards, and an `e` with an accent behind
/// it in file names of a Mac.
///
/// Names are compared in Unicode's NFC but stored as typed. Apply depends on this form, and nodes may be built with
/// different versions of Unicode. A text with characters that the oldest of them lacks is therefore left as it is.
public enum ComposedText {
    /// What Unicode says about characters that were there by then never changes.
    private static let knownVersion: Unicode.Version = (15, 0)

    /// The same for any two texts that Unicode calls canonically equivalent.
    public static func of(_ text: String) -> String {
        guard !isASCII(text), isKnown(text) else { return text }
        return text.precomposedStringWithCanonicalMapping
    }

    /// The forms in which others may have typed a text: nearly all are wholly of one kind.
    public static func variants(of text: String) -> [String] {
        guard !isASCII(text), isKnown(text) else { return [text] }
        var found = [text]
        for form in [text.precomposedStringWithCanonicalMapping, text.decomposedStringWithCanonicalMapping]
        where !found.contains(where: { $0.utf8.elementsEqual(form.utf8) }) {
            found.append(form)
        }
        return found
    }

    /// The same with letters in their usual width and form: for comparing words, never for names.
    public static func compatible(_ text: String) -> String {
        guard !isASCII(text), isKnown(text) else { return text }
        // The first leaves letters apart that it has just made of others.
        return text.precomposedStringWithCompatibilityMapping.precomposedStringWithCanonicalMapping
    }

    public static func isASCII(_ text: String) -> Bool { text.utf8.allSatisfy { $0 < 0x80 } }

    private static func isKnown(_ text: String) -> Bool {
        text.unicodeScalars.allSatisfy { scalar in
            scalar.value < 0x80 || scalar.properties.age.map { $0 <= knownVersion } == true
        }
    }
}
