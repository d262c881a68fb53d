import ArgumentParser

/// What `--only` and its like name.
///
/// An unknown name is refused. So is an empty selection, because a run of nothing would pass.
enum Selection {
    /// - Parameters:
    ///   - text: names, separated by commas, in any case; nil for a flag that was not given.
    ///   - flag: named by the refusal.
    /// - Returns: the names as they are written in `all`; nil for a flag that was not given.
    static func of(_ text: String?, from all: [String], flag: String) throws -> [String]? {
        guard let text else { return nil }
        let chosen = try text.split(separator: ",").map { word in
            guard let name = all.first(where: { $0.lowercased() == word.lowercased() }) else {
                throw ValidationError("\(flag): there is no '\(word)'; there are \(all.joined(separator: ", "))")
            }
            return name
        }
        guard !chosen.isEmpty else { throw ValidationError("\(flag): there are \(all.joined(separator: ", "))") }
        return chosen
    }
}
