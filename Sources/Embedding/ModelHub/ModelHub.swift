import Embedding
import Foundation
import MnemeHTTPClient

/// Downloads the files of a model from huggingface.co or a mirror into a folder.
///
/// Each file is downloaded under a temporary name, checked against its pinned SHA-256 and then renamed. A node
/// therefore never maps a partial file, a running node keeps the file that it has open, and the server need not be
/// trusted.
public struct ModelHub: Sendable {
    struct Options: Sendable {
        /// The maximum number of consecutive attempts that make no progress.
        var attemptsMax = 4
        /// The delay after the first failed attempt. It grows linearly with each further failure.
        var pause = Duration.seconds(1)
        var idleTimeoutMilliseconds: Int64 = 60_000
        var sleep: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }
        var token: String?
        var proxies: ProxySettings
    }

    /// A notification from `fetch`.
    public enum Event: Hashable, Sendable {
        case progress(KnownModel.File, byteCount: Int)
        /// An existing file with different content was moved to this path.
        case movedAside(path: String)
        /// The file was taken from this path in the Hugging Face cache.
        case copied(KnownModel.File, from: String)
        /// The server asked for a pause before the next attempt.
        case waiting(seconds: Int, reason: String)
    }

    /// Whether a folder contains a model, judged only by file names and sizes.
    public enum Presence: String, Sendable {
        case absent, partial, present
        /// The folder has a weights file of a different size.
        case different
    }

    private static let partialSuffix = ".partial"

    /// The hub's base URL, without a trailing slash.
    private let base: String
    private let cache: HubCache
    var options: Options

    /// Creates a client for huggingface.co, or for the mirror in `HF_ENDPOINT` if `environment` sets it. The
    /// environment also gives `HF_TOKEN`, the Hugging Face cache and the proxies.
    public init(environment: [String: String]) throws(HubError) {
        let configured = (environment["HF_ENDPOINT"] ?? "").trimmingCharacters(in: .whitespacesAndNewlines)
        var base =
            configured.isEmpty
            ? "https://huggingface.co" : configured.contains("://") ? configured : "https://" + configured
        while base.hasSuffix("/") { base.removeLast() }
        guard let address = HubAddress(base), !address.target.contains("?") else {
            throw HubError(
                "HF_ENDPOINT must be a URL such as https://huggingface.co, without a user name or query; "
                    + "put a token in HF_TOKEN"
            )
        }
        self.base = base
        let token = environment["HF_TOKEN", default: ""].trimmingCharacters(in: .whitespacesAndNewlines)
        options = Options(token: token.isEmpty ? nil : token, proxies: ProxySettings(environment: environment))
        cache = HubCache(environment: environment)
    }

    /// Returns the download URL of a file at the model's pinned revision.
    public func url(of file: KnownModel.File, in model: KnownModel) -> String {
        url(of: file, in: model, at: model.revision)
    }

    private func url(of file: KnownModel.File, in model: KnownModel, at revision: String) -> String {
        "\(base)/\(model.repository)/resolve/\(revision)/\(file.name)"
    }

    /// Checks whether `folder` contains the model, without reading or hashing the files.
    public static func presence(of model: KnownModel, in folder: String) -> Presence {
        func size(_ name: String) -> Int? {
            var information = stat()
            return stat("\(folder)/\(name)", &information) == 0 ? Int(information.st_size) : nil
        }
        if model.files.allSatisfy({ size($0.name) == $0.byteCount }) { return .present }
        if let weights = size(model.weights.name), weights != model.weights.byteCount { return .different }
        return model.files.contains { (size($0.name) ?? size($0.name + partialSuffix)) != nil } ? .partial : .absent
    }

    /// Downloads the model into `folder`. Existing files are verified, and are not downloaded again if they are
    /// correct.
    /// - Returns: Whether any file was downloaded.
    @discardableResult
    public func fetch(
        _ model: KnownModel, into folder: String, observe: @escaping (Event) -> Void = { _ in }
    ) async throws(HubError) -> Bool {
        let missing = model.files.filter { !$0.isAt("\(folder)/\($0.name)") }
        guard !missing.isEmpty else { return false }
        let lock = try Self.lock(folder)
        defer { close(lock) }
        for file in missing {
            do {
                try await fetch(file, of: model, to: "\(folder)/\(file.name)", observe)
            } catch let error as HubError {
                throw HubError(
                    "cannot fetch \(file.name) of \(model.name): \(error)\n"
                        + """
                        Run the command again to resume, set HF_ENDPOINT to a mirror, or put these files in \
                        \(folder):\n
                        """
                        + missing.drop { $0 != file }.map { "  " + url(of: $0, in: model) }.joined(separator: "\n"))
            } catch {
                throw HubError("cannot write \(folder)/\(file.name): \(error.localizedDescription)")
            }
        }
        return true
    }

    private func fetch(
        _ file: KnownModel.File, of model: KnownModel, to path: String, _ observe: @escaping (Event) -> Void
    ) async throws {
        // A mirror may serve only the main branch. Its file is acceptable if it has the pinned SHA-256.
        guard let address = HubAddress(url(of: file, in: model)),
            let fallback = HubAddress(url(of: file, in: model, at: "main"))
        else { throw HubError("\(base) is not a valid URL") }
        let partial = path + Self.partialSuffix
        let descriptor = open(partial, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw Self.systemError("cannot write \(partial)") }
        let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        if let source = try cache.copy(file, to: handle) { observe(.copied(file, from: source)) }
        var download = FileDownload(
            address: address, byteCount: file.byteCount, file: handle, options: options,
            progress: { observe(.progress(file, byteCount: $0)) },
            waiting: { observe(.waiting(seconds: $0, reason: $1)) })
        do {
            try await complete(download, file, at: partial)
        } catch let error as HubError where error.isMissing {
            download.address = fallback
            do { try await complete(download, file, at: partial) } catch let other as HubError {
                throw HubError("\(error) for revision \(model.revision.prefix(8)); for the main branch, \(other)")
            }
        }
        try handle.synchronize()
        // Keep an existing file, since it may be the user's own fine-tuned model.
        if rename(path, path + ".replaced") == 0 { observe(.movedAside(path: path + ".replaced")) }
        guard rename(partial, path) == 0 else { throw Self.systemError("cannot rename \(partial)") }
    }

    private func complete(_ download: FileDownload, _ file: KnownModel.File, at partial: String) async throws {
        var isResumed = try download.file.seekToEnd() > 0
        try await download.run()
        while !file.isAt(partial) {
            try download.file.truncate(atOffset: 0)
            // The bytes left by an earlier run may be the corrupt ones, so retry a resumed download once from the
            // start.
            guard isResumed else { throw HubError("\(download.address.host) sent a file with the wrong SHA-256") }
            isResumed = false
            try await download.run()
        }
    }

    /// Creates the folder and locks it against other downloads until the returned descriptor is closed.
    private static func lock(_ folder: String) throws(HubError) -> Int32 {
        do { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) } catch {
            throw HubError("cannot create the folder \(folder): \(error.localizedDescription)")
        }
        let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw systemError("cannot open \(folder)") }
        // Some network file systems do not support `flock`. On those, only the SHA-256 check detects concurrent
        // writers.
        if flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK {
            close(descriptor)
            throw HubError("another download is writing to \(folder); wait for it to finish")
        }
        return descriptor
    }

    private static func systemError(_ action: String) -> HubError {
        HubError("\(action): \(String(cString: strerror(errno)))")
    }
}
