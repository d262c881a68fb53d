/// Command encoding versions 1 to 3, which release 0.1.0 (feature level 2) wrote.
///
/// Existing logs contain them. A command that fits one of them is still encoded in it, so that nodes of that release
/// can follow during a rolling upgrade.
enum BaselineVersions {
    /// Encodes the commands of feature level 0, which every log accepts from its start.
    static let first: UInt8 = 1
    /// Encodes the commands of feature level 2.
    private static let second: UInt8 = 2
    /// Encodes any command of versions 1 and 2, preceded by vectors.
    static let withVectors: UInt8 = 3

    static func lowestVersion(level: UInt16, hasVectors: Bool) -> UInt8 {
        if hasVectors { return withVectors }
        return level < FeatureLevel.baseline ? first : second
    }

    static func canEncode(_ version: UInt8, level: UInt16) -> Bool {
        level <= FeatureLevel.baseline && version == lowestVersion(level: level, hasVectors: version == withVectors)
    }
}
