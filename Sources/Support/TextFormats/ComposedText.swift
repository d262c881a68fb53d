import Foundation

/// Unicode normalisation, for names that look the same but have different bytes.
///
/// Most keyboards produce `é` as one character, but macOS file names have an `e` followed by an accent. Names are
/// therefore compared in NFC, but stored as typed. The state machine depends on this form, and nodes may be built with
/// different Unicode versions. A text with characters that the oldest of those versions lacks is left unchanged.
public enum ComposedText {
    /// The newest Unicode version that every build supports. The normalisation of its characters is stable.
    private static let knownVersion: Unicode.Version = (15, 0)

    /// Returns the NFC form, which is the same for any two canonically equivalent texts.
    public static func of(_ text: String) -> String {
        guard !hasOneForm(text), isKnown(text) else { return text }
        return text.precomposedStringWithCanonicalMapping
    }

    /// Returns the text and its NFC and NFD forms, without duplicates. Real input is nearly always in one of those
    /// forms.
    public static func variants(of text: String) -> [String] {
        guard !hasOneForm(text), isKnown(text) else { return [text] }
        var found = [text]
        for form in [text.precomposedStringWithCanonicalMapping, text.decomposedStringWithCanonicalMapping]
        where !found.contains(where: { $0.utf8.elementsEqual(form.utf8) }) {
            found.append(form)
        }
        return found
    }

    /// Returns the NFKC form, which also folds width and presentation variants. Use it for search terms, never for
    /// names.
    public static func compatible(_ text: String) -> String {
        guard !isASCII(text), isKnown(text) else { return text }
        // The compatibility mapping does not compose the characters that it produces, so a second pass is needed.
        return text.precomposedStringWithCompatibilityMapping.precomposedStringWithCanonicalMapping
    }

    /// Whether `text` contains only ASCII characters.
    public static func isASCII(_ text: String) -> Bool { text.utf8.allSatisfy { $0 < 0x80 } }

    /// Whether `text` has only ASCII, dashes, quotation marks and the ellipsis of a derived title. None of these composes
    /// or decomposes.
    private static func hasOneForm(_ text: String) -> Bool {
        text.unicodeScalars.allSatisfy { $0.isASCII || (0x2010...0x2027).contains($0.value) }
    }

    private static func isKnown(_ text: String) -> Bool {
        text.unicodeScalars.allSatisfy { scalar in
            scalar.value < 0x80 || scalar.properties.age.map { $0 <= knownVersion } == true
        }
    }
}
