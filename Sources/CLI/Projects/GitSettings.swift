import ClusterTools
import Posix

/// The settings of a repository that name its project. One call of Git reads them, because a hook waits for each call.
struct GitSettings {
    private static let keys = #"^(mneme\.project|remote\..+\.url|branch\..+\.remote|url\..+\.insteadof)$"#

    private let directory: String
    private var values: [String: [String]] = [:]

    init(in directory: String) {
        self.directory = directory
        let arguments = ["-C", directory, "config", "--null", "--get-regexp", Self.keys]
        for entry in (CommandCapture.output(of: "git", arguments, bytesMax: 1 << 20) ?? []).split(separator: 0) {
            let lines = entry.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
            if lines.count > 1 { values[lines[0], default: []].append(lines[1]) }
        }
    }

    var project: String? { values["mneme.project"]?.last }

    var remoteURLs: [String] {
        values.keys.filter { $0.hasPrefix("remote.") }.sorted()
            .compactMap { url(ofRemote: String($0.trimmingPrefix("remote.").dropLast(".url".count))) }
    }

    /// The URLs of the remotes that a branch tracks.
    var trackedURLs: [String] {
        Set(values.filter { $0.key.hasPrefix("branch.") }.values.joined()).compactMap(url(ofRemote:))
    }

    /// Asks Git again only if an `insteadOf` rule rewrites the URL.
    func url(ofRemote name: String) -> String? {
        guard let url = values["remote.\(name).url"]?.first else { return nil }
        let isRewritten = values.contains { $0.key.hasPrefix("url.") && $0.value.contains(where: url.hasPrefix) }
        return isRewritten ? CallerIdentity.git(["remote", "get-url", "--", name], in: directory) : url
    }
}
