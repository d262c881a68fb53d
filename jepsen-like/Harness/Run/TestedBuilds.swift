/// Identifies what a run tested: the executables by version and hash, and the kernel.
///
/// This goes into the header line of a history. Paths are left out, because they mean nothing on another machine.
enum TestedBuilds {
    /// The number of hex digits kept from an executable's SHA-256.
    private static let digestLength = 16

    /// Returns one description for each build in the cluster.
    static func names(_ options: RunOptions) async throws(HarnessError) -> [String] {
        if options.database == .etcd {
            do throws(HarnessError) {
                let output = try await SystemCommand.run(["etcd", "--version"])
                return [String(output.prefix { $0 != "\n" })]
            } catch {
                throw HarnessError("\(error); install the Debian package etcd-server")
            }
        }
        var names: [String] = []
        for executable in [options.executable, options.otherExecutable].compactMap(\.self) {
            let version = try await SystemCommand.run([executable, "--version"])
            let digest = try await SystemCommand.run(["sha256sum", "--", executable])
            names.append("\(version.prefix { $0 != "\n" }) sha256:\(digest.prefix(digestLength))")
        }
        return names
    }

    static func kernel() async throws(HarnessError) -> String {
        String(try await SystemCommand.run(["uname", "-sr"]).prefix { $0 != "\n" })
    }
}
