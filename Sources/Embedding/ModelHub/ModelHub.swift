import Embedding
import Foundation

/// Fetches the files of a model from huggingface.co, or from a mirror of it, into a folder.
///
/// A file grows under another name, is checked against its pinned SHA-256 and then renamed. So a node never maps half a
/// file, one that runs keeps the file it has, and nothing has to be believed of the server.
public struct ModelHub: Sendable {
    struct Options: Sendable {
        /// Tries in a row that bring nothing new.
        var attemptsMax = 4
        /// After the first failed try; it grows with each.
        var pause = Duration.seconds(1)
        var silenceMillisecondsMax: Int64 = 60_000
    }

    public enum Event: Hashable, Sendable {
        case progress(KnownModel.File, byteCount: Int)
        /// A file with other content was in the way, and is now at this path.
        case setAside(path: String)
    }

    /// How a folder looks, by names and sizes.
    public enum Presence: String, Sendable {
        case absent, partial, present
        /// It has weights of another size.
        case different
    }

    private static let partialSuffix = ".partial"

    /// Without a slash at the end.
    private let base: String
    var options = Options()

    /// - Parameter environment: `HF_ENDPOINT` in it names a mirror.
    public init(environment: [String: String]) throws(HubError) {
        let said = (environment["HF_ENDPOINT"] ?? "").trimmingCharacters(in: .whitespacesAndNewlines)
        var base = said.isEmpty ? "https://huggingface.co" : said.contains("://") ? said : "https://" + said
        while base.hasSuffix("/") { base.removeLast() }
        guard let address = HubAddress(base), !address.target.contains("?") else {
            throw HubError(
                "HF_ENDPOINT must be an address such as https://huggingface.co, without a user name or query")
        }
        self.base = base
    }

    /// Where a file of a model is published.
    public func url(of file: KnownModel.File, in model: KnownModel) -> String {
        url(of: file, in: model, at: model.revision)
    }

    private func url(of file: KnownModel.File, in model: KnownModel, at revision: String) -> String {
        "\(base)/\(model.repository)/resolve/\(revision)/\(file.name)"
    }

    public static func presence(of model: KnownModel, in folder: String) -> Presence {
        func size(_ name: String) -> Int? {
            var information = stat()
            return stat("\(folder)/\(name)", &information) == 0 ? Int(information.st_size) : nil
        }
        if model.files.allSatisfy({ size($0.name) == $0.byteCount }) { return .present }
        if let weights = size(model.weights.name), weights != model.weights.byteCount { return .different }
        return model.files.contains { (size($0.name) ?? size($0.name + partialSuffix)) != nil } ? .partial : .absent
    }

    /// Makes `folder` hold the model. Files that are right already are read, but not fetched again.
    /// - Returns: whether anything was fetched.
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
                        + "Run the command again to go on, name a mirror in HF_ENDPOINT, or put these into \(folder):\n"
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
        // A mirror may know the main branch only. What it has there is good if it has the pinned SHA-256.
        guard let address = HubAddress(url(of: file, in: model)),
            let fallback = HubAddress(url(of: file, in: model, at: "main"))
        else { throw HubError("\(base) is no address") }
        let partial = path + Self.partialSuffix
        let descriptor = open(partial, O_WRONLY | O_CREAT | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw Self.systemError("cannot write \(partial)") }
        let handle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        var download = FileDownload(address: address, byteCount: file.byteCount, file: handle, options: options) {
            observe(.progress(file, byteCount: $0))
        }
        do {
            try await complete(download, file, at: partial)
        } catch let error as HubError where error.isMissing {
            download.address = fallback
            do { try await complete(download, file, at: partial) } catch let other as HubError {
                throw HubError("\(error) for revision \(model.revision.prefix(8)); for the main branch, \(other)")
            }
        }
        try handle.synchronize()
        // It may be somebody's own training.
        if rename(path, path + ".replaced") == 0 { observe(.setAside(path: path + ".replaced")) }
        guard rename(partial, path) == 0 else { throw Self.systemError("cannot rename \(partial)") }
    }

    private func complete(_ download: FileDownload, _ file: KnownModel.File, at partial: String) async throws {
        var isResumed = try download.file.seekToEnd() > 0
        try await download.run()
        while !file.isAt(partial) {
            try download.file.truncate(atOffset: 0)
            // What an earlier run left may be what is wrong.
            guard isResumed else { throw HubError("\(download.address.host) sent a file with another SHA-256") }
            isResumed = false
            try await download.run()
        }
    }

    /// Makes the folder and keeps other fetches out of it until the descriptor is closed.
    private static func lock(_ folder: String) throws(HubError) -> Int32 {
        do { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) } catch {
            throw HubError("cannot make the folder \(folder): \(error.localizedDescription)")
        }
        let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw systemError("cannot open \(folder)") }
        // Some network file systems have no such locks. There the SHA-256 alone catches two that write at once.
        if flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK {
            close(descriptor)
            throw HubError("another fetch is writing into \(folder); wait until it has ended")
        }
        return descriptor
    }

    private static func systemError(_ what: String) -> HubError {
        HubError("\(what): \(String(cString: strerror(errno)))")
    }
}
