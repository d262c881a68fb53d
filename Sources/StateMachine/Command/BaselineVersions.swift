/// The first release wrote commands in versions 1 to 3. Its logs hold them, and a command that one of them can say is
/// still written in it, so that nodes of that release can follow during an upgrade.
enum BaselineVersions {
    /// This version says the commands that every log may begin with.
    static let first: UInt8 = 1
    /// This version says the commands of feature level 2.
    private static let second: UInt8 = 2
    /// This version says any command of the other two, with vectors in front of it.
    static let withVectors: UInt8 = 3

    static func least(level: UInt16, hasVectors: Bool) -> UInt8 {
        if hasVectors { return withVectors }
        return level < FeatureLevel.baseline ? first : second
    }

    static func canSay(_ version: UInt8, level: UInt16) -> Bool {
        level <= FeatureLevel.baseline && version == least(level: level, hasVectors: version == withVectors)
    }
}
