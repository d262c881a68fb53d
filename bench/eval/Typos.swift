/// Generates keyboard typos and phonetic misspellings.
///
/// Words of fewer than four letters are never misspelt, and a misspelling always differs from the original word.
enum Typos {
    private static let keyboard = ["qwertyuiop", "asdfghjkl", "zxcvbnm"]
    /// Substitutions that produce phonetic misspellings.
    private static let sounds = [
        ("ph", "f"), ("ck", "k"), ("ie", "ei"), ("ei", "ie"), ("ss", "s"), ("tt", "t"), ("ll", "l"), ("nn", "n"),
        ("mm", "m"),
        ("ou", "u"), ("ea", "ee"), ("ght", "t"), ("tion", "shun"), ("ce", "se"), ("y", "i"), ("ance", "ence"),
        ("qu", "kw"),
        ("z", "s"), ("v", "w"), ("oo", "u"),
    ]

    static func misspelt(_ word: String, _ draw: inout Sampler) -> String {
        guard word.count >= 4 else { return word }
        for _ in 0..<12 {
            let changed = draw.chance(0.25) ? phoneticMisspelling(word, &draw) : keyboardTypo(Array(word), &draw)
            if changed != word { return changed }
        }
        return word + String(word.suffix(1))
    }

    private static func phoneticMisspelling(_ word: String, _ draw: inout Sampler) -> String {
        let (from, to) = draw.any(of: sounds)
        guard let range = word.range(ofText: from), range.lowerBound != word.startIndex else { return word }
        return word.replacingCharacters(of: range, with: to)
    }

    private static func keyboardTypo(_ letters: [Character], _ draw: inout Sampler) -> String {
        var letters = letters
        // Keep the first letter, because real typos rarely affect it.
        let index = draw.integer(1...(letters.count - 2))
        switch draw.integer(0...3) {
        case 0: letters.swapAt(index, index + 1)
        case 1: letters.remove(at: index)
        case 2: letters.insert(letters[index], at: index)
        default: letters[index] = neighbour(of: letters[index], &draw)
        }
        return String(letters)
    }

    private static func neighbour(of letter: Character, _ draw: inout Sampler) -> Character {
        for row in keyboard.map({ Array($0) }) {
            guard let index = row.firstIndex(of: letter) else { continue }
            let choices = [index - 1, index + 1].filter { row.indices.contains($0) }
            return row[draw.any(of: choices)]
        }
        return letter
    }

    /// Returns a token that is easily confused with `token`: one digit is replaced, or two are swapped. A token without
    /// digits is misspelt instead.
    static func confusable(_ token: String, _ draw: inout Sampler) -> String {
        var letters = Array(token)
        let digits = letters.indices.filter { letters[$0].isNumber }
        guard !digits.isEmpty else { return misspelt(token, &draw) }
        for _ in 0..<12 {
            let index = draw.any(of: digits)
            if draw.chance(0.4), let other = digits.first(where: { $0 > index && letters[$0] != letters[index] }) {
                letters.swapAt(index, other)
            } else {
                letters[index] = draw.any(of: Array("123456789"))
            }
            if String(letters) != token { break }
        }
        return String(letters)
    }
}

extension String {
    /// Returns the range of the first occurrence of `text`, comparing by character.
    func range(ofText text: String) -> Range<String.Index>? {
        var start = startIndex
        while start < endIndex {
            if self[start...].hasPrefix(text) { return start..<index(start, offsetBy: text.count) }
            start = index(after: start)
        }
        return nil
    }

    func replacingCharacters(of range: Range<String.Index>, with text: String) -> String {
        String(self[..<range.lowerBound]) + text + String(self[range.upperBound...])
    }
}
