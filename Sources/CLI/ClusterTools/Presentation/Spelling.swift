/// Finds the command or option that a user probably meant.
public enum Spelling {
    /// Returns the name closest to `word`, if their Levenshtein distance is at most 2, or 1 for a short word.
    public static func nearest(to word: String, in names: [String]) -> String? {
        let typed = Array(word.utf8.prefix(64))
        func distance(_ name: String) -> Int {
            var row = Array(0...typed.count)
            for byte in name.utf8 {
                var next = [row[0] + 1]
                for index in typed.indices {
                    next.append(min(next[index] + 1, row[index + 1] + 1, row[index] + (typed[index] == byte ? 0 : 1)))
                }
                row = next
            }
            return row[typed.count]
        }
        return names.filter { distance($0) <= (typed.count > 3 ? 2 : 1) }.min { distance($0) < distance($1) }
    }
}
