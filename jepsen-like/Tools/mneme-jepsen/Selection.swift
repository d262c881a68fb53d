import ArgumentParser
import Harness

/// Parses the comma-separated names of flags such as `--only`.
///
/// An unknown name is rejected. So is an empty selection, because running nothing would pass.
enum Selection {
    /// - Parameters:
    ///   - text: Comma-separated, case-insensitive names, or nil if the flag was not given.
    ///   - flag: The flag's name, for error messages.
    /// - Returns: The names as they are spelled in `all`, or nil if the flag was not given.
    static func of(_ text: String?, from all: [String], flag: String) throws -> [String]? {
        guard let text else { return nil }
        let chosen = try text.split(separator: ",").map { word in
            guard let name = all.first(where: { $0.lowercased() == word.lowercased() }) else {
                throw ValidationError("\(flag): unknown name '\(word)'; valid names: \(all.joined(separator: ", "))")
            }
            return name
        }
        guard !chosen.isEmpty else {
            throw ValidationError("\(flag): no name given; valid names: \(all.joined(separator: ", "))")
        }
        return chosen
    }

    /// Returns the lie that `--sabotage` names, or nil if the flag was not given.
    static func lie(_ name: String?) throws -> Lie? {
        guard let name else { return nil }
        guard let lie = Lie.all.first(where: { $0.name == name }) else {
            throw ValidationError("--sabotage: unknown name '\(name)'; see 'mneme-jepsen sabotage --help'")
        }
        return lie
    }
}
