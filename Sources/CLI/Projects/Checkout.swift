import Client
import ClusterTools
import Foundation
import JSON
import PersonalNode
import Posix
import StoreAccess

/// What a directory and its Git repository say about their project.
public struct Checkout: Sendable {
    package static let directoryVariables = ["MNEME_PROJECT_DIR", "CLAUDE_PROJECT_DIR"]
    private static let localClonesMax = 4
    private static let identitiesMax = 8

    /// The main worktree, or the directory itself outside a repository.
    public let root: String
    /// Nil in the home directory and in `/`, which belong to no project.
    public private(set) var identity: ProjectIdentity?
    /// The value of `git config mneme.project`.
    private(set) var configuredNamespace: String?
    /// The namespace that release 0.2.0 uses in this directory.
    public private(set) var legacyName: String?
    /// Nil outside a repository.
    public private(set) var gitDirectory: String?

    /// If the directory is in a repository that Git cannot read: the cause and the remedy. Its project is then unknown.
    public private(set) var gitFailure: String?
    /// The identity that the directory would have outside its repository, unless it is the main worktree.
    private(set) var subdirectory: ProjectIdentity?

    public init(_ directory: String = ".") {
        self.init(Self.resolved(directory), clones: Self.localClonesMax)
        guard let named = identity, named.name.lowercased() == "global" else { return }
        identity?.name = "global" + named.qualifier
    }

    private init(_ directory: String, clones: Int) {
        let paths = Self.git(["rev-parse", "--show-toplevel", "--git-dir", "--git-common-dir"], in: directory)
            .map { Self.resolved($0, in: directory) }
        // A repository of configuration files in the home directory does not make all directories one project.
        guard paths.count == 3, paths[0] != Self.home else {
            root = directory
            identity = Self.identity(ofPath: directory)
            if paths.count != 3 { gitFailure = Self.gitFailure(in: directory) }
            return
        }
        let top = paths[0]
        let common = URL(fileURLWithPath: paths[2])
        let main = common.lastPathComponent.hasPrefix(".") ? common.deletingLastPathComponent() : common
        root = paths[1] == paths[2] || main.path == Self.home ? top : main.path
        gitDirectory = common.path
        if directory != root { subdirectory = Self.identity(ofPath: directory) }
        let settings = GitSettings(in: top)
        configuredNamespace = settings.project
        let origin = settings.url(ofRemote: "origin")
        legacyName = origin.flatMap(CallerIdentity.name(ofRemote:)) ?? CallerIdentity.name(ofDirectory: top)
        identity = Self.identity(ofPath: root)
        guard let url = (origin ?? urlWithoutOrigin(settings)).flatMap(ProjectIdentity.location),
            let name = CallerIdentity.name(ofRemote: url)
        else {
            return
        }
        if let remote = ProjectIdentity(name: name, url: url) {
            identity = remote
            return
        }
        let source = Self.resolved(String(url.trimmingPrefix("file://")), in: root)
        if clones > 0, access(source + "/.git", F_OK) == 0 {
            identity = Self(source, clones: clones - 1).identity ?? identity
        } else if let bare = Self.identity(ofPath: source) {
            identity = ProjectIdentity(name: name, address: bare.address)
        }
    }

    private static func gitFailure(in directory: String) -> String? {
        // In a linked worktree or a submodule, `.git` is a file.
        let top = ancestry(of: directory).prefix { $0 != home }.first {
            access($0 + "/.git/HEAD", F_OK) == 0 || (errno != ENOENT && Files.exists($0 + "/.git"))
        }
        guard let top, git(["rev-parse", "--git-dir"], in: top).isEmpty else { return nil }
        var remedy = "Git cannot read it. To see why, run: git -C \(top.shellWord) status"
        if git(["--version"], in: "/").isEmpty {
            remedy = "Git is not installed. Install it"
        } else if [top, top + "/.git"].contains(where: { Files.status($0)?.st_uid != geteuid() }) {
            remedy =
                "another user owns it. If you trust it, run: git config --global --add safe.directory \(top.shellWord)"
        }
        return "the project of the repository \(top) is unknown, because \(remedy) (or give --namespace)"
    }

    /// Returns the only remote, or else the one that last identified the project. That one may be a template if the
    /// branches track only repositories of other names.
    private func urlWithoutOrigin(_ settings: GitSettings) -> String? {
        let urls = settings.remoteURLs
        guard urls.count > 1 else { return urls.first }
        guard let last = recordedIdentities.first else { return nil }
        let tracked = settings.trackedURLs.compactMap(ProjectIdentity.location).map(CallerIdentity.name(ofRemote:))
        guard tracked.isEmpty || tracked.contains(last.name) else { return nil }
        return urls.compactMap(ProjectIdentity.location).first { url in
            (ProjectIdentity(name: last.name, url: url)?.address).map(last.matches) == true
        }
    }

    /// Returns the directory that a client names as the project, because some start their servers outside of it.
    public static func namedDirectory(_ environment: [String: String]) -> String? {
        // A client may pass on a placeholder, such as `${workspaceFolder}`, that it could not expand.
        directoryVariables.compactMap { environment[$0] }.first { $0.hasPrefix("/") }
    }

    /// Returns a directory and its ancestors, nearest first.
    public static func ancestry(of directory: String) -> [String] {
        let parts = resolved(directory).split(separator: "/")
        return (0...parts.count).reversed().map { "/" + parts.prefix($0).joined(separator: "/") }
    }

    /// Whether the repository has been used as a project, or names one.
    public var isKnownProject: Bool { configuredNamespace != nil || !recordedIdentities.isEmpty }

    /// Returns whether `mneme store` and `mneme consolidate` use the project, because their default namespace, the bare
    /// name, can be that of another project.
    public func replacesDefaultNamespace(in client: MemoryClient) async -> Bool {
        let isProject = await replaces(CallerIdentity.defaultNamespace(), in: client)
        if !isProject, let gitFailure { Console.error("warning: " + gitFailure) }
        return isProject
    }

    func replaces(_ name: String, in client: MemoryClient) async -> Bool {
        if configuredNamespace != nil || legacyName == "global", legacyName == name { return true }
        guard identity != nil else { return false }
        let isProject = (isKnownProject || identity?.isRemote == true) && legacyName == name
        do {
            let answer = try await client.document("POST", "/api/v2/read", body: ProjectRegistry.read(name).objectValue)
            return isProject || ProjectRegistry.record(in: answer) != nil
        } catch {
            // A server of v0.6.3 has no projects. The write that follows reports any other failure.
            return isProject && error.status != 404
        }
    }

    /// The namespaces that the directory may have had under its present and earlier identities.
    public var possibleNamespaces: [String] {
        let recorded = recordedIdentities
        let left = recorded.filter { $0 != identity || configuredNamespace != nil }
        let qualified = left.flatMap { [$0.name + $0.qualifier, $0.name + "/" + $0.qualifier] }
        return Set([legacyName, identity?.name].compactMap { $0 } + recorded.map(\.name) + qualified).sorted()
    }

    /// The identities from before the repository was moved or got its remote, newest first.
    var earlierIdentities: [ProjectIdentity] {
        let recorded = recordedIdentities
        return (recorded + [Self.identity(ofPath: root)].compactMap { $0 }.filter { !recorded.contains($0) })
            .filter { $0 != identity }
    }

    /// The identities whose namespace may be this repository's: its name in lower case, and the earlier ones unless the
    /// remote has a new owner.
    var possiblePredecessors: [ProjectIdentity] {
        guard let identity else { return [] }
        let earlier = earlierIdentities
        let hasNewOwner = identity.isRemote && earlier.first(where: \.isRemote)?.hasOwner(of: identity) == false
        let lowercase = ProjectIdentity(name: identity.name.lowercased(), address: identity.address)
        return ([lowercase] + (hasNewOwner ? [] : earlier)).filter { $0 != identity }
    }

    /// Returns whether an earlier identity is a path that no other repository, such as the source of a clone, has.
    /// - Parameter mayHaveMoved: Whether a path that no longer exists counts.
    func hasLeft(_ earlier: ProjectIdentity, mayHaveMoved: Bool) -> Bool {
        let path = earlier.address.hasPrefix("~") ? Self.home + earlier.address.dropFirst() : earlier.address
        return !earlier.isRemote && (path == root || (mayHaveMoved && access(path, F_OK) != 0))
    }

    func hasRecorded(_ identity: ProjectIdentity) -> Bool { recordedIdentities.contains(identity) }

    /// Distinguishes the directory from its clones and copies, and stays the same if it is moved.
    package var fingerprint: String { status("%i %.9W") }

    /// Returns the command that gives the directory a namespace.
    func command(toUse namespace: String) -> String {
        (gitDirectory == nil ? "git init -q && " : "") + "git config mneme.project \(namespace.shellWord)"
    }

    /// Notes the identity in the Git directory, so that the project is recognized after a change.
    func recordIdentity() {
        let recorded = recordedIdentities
        guard let identity, recorded.first != identity, let (path, heading) = identityFile else { return }
        let all = ([identity] + recorded.filter { $0 != identity }).prefix(Self.identitiesMax)
        let text = heading + all.map { "\($0.name) \($0.address)\n" }.joined()
        // A repository that cannot be written to cannot get another remote either.
        try? text.write(toFile: path, atomically: true, encoding: .utf8)
    }

    /// Returns whether the directory is older than a Unix time, or its file system does not tell.
    func existed(at seconds: Double) -> Bool { Double(status("%.3W")) ?? 0 <= seconds }

    /// Runs `stat`, because Swift's Glibc has no `statx`.
    private func status(_ format: String) -> String {
        let output = CommandCapture.output(of: "stat", ["-c", format, root], bytesMax: 64) ?? []
        return String(decoding: output.dropLast(), as: UTF8.self).replacing(",", with: ".")
    }

    /// The heading has the inode of the Git directory, so that a copy of the repository does not inherit the file.
    private var identityFile: (path: String, heading: String)? {
        var status = stat()
        guard let gitDirectory, stat(gitDirectory, &status) == 0 else { return nil }
        return (gitDirectory + "/mneme-identities", "inode \(status.st_ino)\n")
    }

    private var recordedIdentities: [ProjectIdentity] {
        guard let (path, heading) = identityFile, let content = FileManager.default.contents(atPath: path),
            content.starts(with: heading.utf8)
        else { return [] }
        return String(decoding: content, as: UTF8.self).split(separator: "\n").dropFirst().compactMap { line in
            let words = line.split(separator: " ", maxSplits: 1).map(String.init)
            return words.count == 2 ? ProjectIdentity(name: words[0], address: words[1]) : nil
        }
    }

    package static let home = resolved(PersonalDirectory.home(ProcessInfo.processInfo.environment))

    /// Returns an absolute path without symbolic links.
    public static func resolved(_ path: String, in directory: String = ".") -> String {
        URL(fileURLWithPath: path.hasPrefix("/") ? path : directory + "/" + path).resolvingSymlinksInPath().path
    }

    private static func identity(ofPath path: String) -> ProjectIdentity? {
        guard path != home, let name = CallerIdentity.name(ofDirectory: path) else { return nil }
        return ProjectIdentity(name: name, address: path.hasPrefix(home + "/") ? "~" + path.trimmingPrefix(home) : path)
    }

    private static func git(_ arguments: [String], in directory: String) -> [String] {
        CallerIdentity.git(arguments, in: directory)?.split(separator: "\n").map(String.init) ?? []
    }
}
