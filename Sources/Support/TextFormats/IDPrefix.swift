/// The shortest abbreviation of an id. A shorter one, such as the position of a hit, would select an arbitrary memory.
package enum IDPrefix {
    package static let lengthMin = 6

    /// Returns an error message if `given` is too short for the ids that it matches. A whole id may have any length.
    package static func problem(_ given: String, matching ids: [String]) -> String? {
        guard given.count < lengthMin, !ids.isEmpty, !ids.contains(given) else { return nil }
        return "'\(given)' is too short: a prefix of an id needs at least \(lengthMin) characters"
    }
}
