/// Chooses an external embedding model, or withdraws the cluster's choice of a model.
public enum ModelChoiceCommand: CommandDefinition {
    static let number: UInt8 = 132
    static let featureLevel = FeatureLevel.externalVectors

    /// Acts as `UseModelCommand` does, and records how to reach the model. A chosen model's definition is replaced.
    case external(ExternalModel)
    /// Lets each node's own settings decide again, and cancels a change that is in progress.
    case clear

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .external(let model):
            writer.byte(1)
            model.write(to: &writer)
        case .clear: writer.byte(2)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        switch try reader.byte("model choice") {
        case 1: self = .external(try ExternalModel(from: &reader))
        case 2: self = .clear
        case let unknown: throw reader.failure("model choice: \(unknown) is unknown")
        }
    }

    /// - Returns: for `clear`, a count of 1 if a model was chosen, and otherwise 0.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        switch self {
        case .external(let model):
            let outcome = try UseModelCommand(model: model.tag).apply(in: context)
            try context.put(.externalModels, model.values)
            context.models.external = try ExternalModel.all(in: context.database)
            return outcome
        case .clear:
            guard context.models.current != nil || context.models.next != nil else { return .counted(0) }
            context.models.current = nil
            context.models.next = nil
            try context.writeModelChoice()
            try context.noteSetting(.model)
            return .counted(1)
        }
    }
}
