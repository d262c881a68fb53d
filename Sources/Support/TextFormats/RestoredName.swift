/// The name of a cluster that `mneme restore` created: the original name, a dot and 16 hexadecimal digits.
public enum RestoredName {
    public static let digitCount = 16

    /// Returns `name` without the suffix of a restore.
    public static func base(of name: String) -> String {
        guard let dot = name.lastIndex(of: "."), name[dot...].count == digitCount + 1,
            name[dot...].dropFirst().allSatisfy({ $0.isHexDigit && !$0.isUppercase })
        else { return name }
        return String(name[..<dot])
    }

    /// Whether a flag or a certificate for the cluster `named` applies to `cluster`. It also does after a restore.
    public static func matches(_ named: String, cluster: String) -> Bool {
        named == cluster || named == base(of: cluster)
    }
}
