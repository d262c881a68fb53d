import Glibc

/// Where a person's models are kept. A folder holds the files of one model under their own names and nothing else is
/// recorded, so it can be filled by hand.
public struct ModelFolders: Sendable {
    /// `mneme` in the user's cache directory.
    private let root: String?

    public init(environment: [String: String]) {
        func value(_ name: String) -> String? { environment[name].flatMap { $0.isEmpty ? nil : $0 } }
        root = (value("XDG_CACHE_HOME") ?? value("HOME").map { $0 + "/.cache" }).map { $0 + "/mneme" }
    }

    /// `models/NAME`; for the default embedder `model`, unless it is under its name only.
    /// - Returns: nil without `HOME` and `XDG_CACHE_HOME`.
    public func folder(of model: KnownModel) -> String? {
        guard let root else { return nil }
        let named = "\(root)/models/\(model.name)"
        let plain = "\(root)/model"
        guard model == .defaultEmbedder else { return named }
        return ModelFolders.hasWeights(named) && !ModelFolders.hasWeights(plain) ? named : plain
    }

    /// The folder of a model that is there. A fetch puts the weights in place last: without them it did not end.
    public func installed(_ model: KnownModel) -> String? {
        folder(of: model).flatMap { ModelFolders.hasWeights($0) ? $0 : nil }
    }

    /// Whether each file of a model has its full size. One that is copied by hand has its name long before that.
    public func isWhole(_ model: KnownModel) -> Bool {
        guard let folder = folder(of: model) else { return false }
        return model.files.allSatisfy { file in
            var information = stat()
            return stat("\(folder)/\(file.name)", &information) == 0 && Int(information.st_size) == file.byteCount
        }
    }

    public static func hasWeights(_ folder: String) -> Bool {
        access("\(folder)/\(TextEmbedder.weightsName)", F_OK) == 0
    }
}
