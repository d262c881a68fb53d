import ArgumentParser
import ClusterTools
import Embedding
import Foundation
import JSON
import ModelHub
import Posix

/// `mneme model`: manages the embedding and reranking models on this machine.
struct ModelCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "model",
        abstract: "Download and choose models for semantic recall.",
        discussion: """
            mneme model fetch
            mneme model fetch e5-small-v2 && mneme model use e5-small-v2
            mneme model use nomic-embed-text --endpoint http://127.0.0.1:11434/v1
            mneme model list
            """,
        subcommands: [Fetch.self, List.self, ModelUseCommand.self, ModelStatusCommand.self, ModelClearCommand.self])

    /// Returns the directory in which a node with this environment looks for the model.
    private static func folder(of model: KnownModel) throws(ToolError) -> String {
        let environment = ProcessInfo.processInfo.environment
        if model == .defaultEmbedder, let named = environment["MNEME_MODEL_DIR"], !named.isEmpty { return named }
        let folders = ModelFolders(environment: environment)
        // The complete copy may be a system package's. Any other download goes to the user's own folder.
        if let installed = folders.installed(model), folders.isComplete(model) { return installed }
        guard let folder = folders.folder(of: model) else {
            throw ToolError("cannot choose a directory for models: set HOME or XDG_CACHE_HOME")
        }
        return folder
    }

    /// Downloads a model and shows the progress.
    /// - Parameter directory: Nil for the directory in which nodes look for the model.
    static func fetch(_ model: KnownModel, into directory: String? = nil) async throws {
        let folder = try directory ?? folder(of: model)
        let line = ProgressLine()
        defer { line.finish() }
        let isNew = try await ModelHub(environment: ProcessInfo.processInfo.environment).fetch(model, into: folder) {
            switch $0 {
            case .progress(let file, let count):
                line.show("\(model.name) \(file.name)", done: count, of: file.byteCount)
            case .movedAside(let path): line.note("an existing file with different content was moved to \(path)")
            case .copied(let file, let path): line.note("\(model.name): \(file.name) was taken from \(path)")
            case .waiting(let seconds, let reason): line.note("\(reason); waiting \(seconds) seconds, as it asks")
            }
        }
        line.finish()
        print("\(model.name): \(isNew ? "downloaded to" : "already downloaded to") \(folder)")
        guard isNew else { return }
        if directory != nil {
            print(
                "  use it with: mneme serve \(model.role == .reranker ? "--rerank-model" : "--model") \(folder.shellWord)"
            )
        } else if model == .defaultEmbedder || model.role == .reranker {
            print("  your nodes load it without a restart")
        } else {
            print("  use it with: mneme model use \(model.name), or mneme serve --model \(model.name)")
        }
    }

    struct Fetch: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Download models from huggingface.co or $HF_ENDPOINT.",
            discussion: """
                Every file is verified by SHA-256. An interrupted download resumes where it stopped. Files in the \
                Hugging Face cache ($HF_HOME) are copied from there. $HF_TOKEN and $HTTPS_PROXY are used if set.
                """)

        @Argument(help: "Names from `mneme model list`. (default: the default embedding model and the reranker)")
        var names: [String] = []
        @Option(
            name: .customLong("dir"), help: "Download one model into this directory. (default: where nodes look for it)"
        )
        var directory: String?

        func validate() throws {
            if let unknown = names.first(where: { KnownModel.named($0) == nil }) {
                let known = KnownModel.all.map(\.name).joined(separator: ", ")
                throw ValidationError("unknown model '\(unknown)'; use one of \(known)")
            }
            if let directory, directory.isEmpty || names.count != 1 {
                throw ValidationError("--dir needs a directory and exactly one model name")
            }
        }

        func run() async throws {
            for model in names.isEmpty ? KnownModel.defaults : names.compactMap(KnownModel.named) {
                try await ModelCommand.fetch(model, into: directory)
            }
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the known models and whether they are downloaded.")

        @Flag(help: "Print JSON, with the address, size and SHA-256 of every file.")
        var json = false

        func run() throws {
            let hub = try ModelHub(environment: ProcessInfo.processInfo.environment)
            var table = TextTable([
                ("name", .left), ("role", .left), ("size", .right), ("state", .left), ("about", .left),
                ("folder", .left),
            ])
            var documents: [JSONValue] = []
            for model in KnownModel.all {
                let folder = try ModelCommand.folder(of: model)
                let state = ModelHub.presence(of: model, in: folder).rawValue
                let size = ProgressEstimate.text(bytes: model.files.reduce(0) { $0 + $1.byteCount })
                table.add([model.name, model.role.rawValue, size, state, model.summary, folder])
                let files = model.files.map { file -> JSONValue in
                    [
                        "name": .string(file.name), "bytes": .integer(Int64(file.byteCount)),
                        "sha256": .string(file.sha256), "url": .string(hub.url(of: file, in: model)),
                    ]
                }
                documents.append([
                    "name": .string(model.name), "role": .string(model.role.rawValue), "state": .string(state),
                    "folder": .string(folder), "files": .array(files),
                ])
            }
            if json { print((["models": .array(documents)] as JSONValue).text) } else { print(block: table.text) }
        }
    }
}
