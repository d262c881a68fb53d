/// What a run was about: the executables by version and content, and the kernel below them.
///
/// This goes into the first line of a history. Paths are left out, since they mean nothing on another machine.
enum TestedBuilds {
    /// Of the SHA-256 of an executable.
    private static let digestLength = 16

    /// One text for each build in the cluster.
    static func names(_ options: RunOptions) async throws(HarnessError) -> [String] {
        if options.database == .etcd {
            do throws(HarnessError) {
                let said = try await SystemCommand.run(["etcd", "--version"])
                return [String(said.prefix { $0 != "\n" })]
            } catch {
                throw HarnessError("\(error); Debian's package etcd-server has it")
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
