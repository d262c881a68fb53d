// Choosing a model behind an embedding endpoint, and reporting on it.

import Embedding
import MnemeCrypto
import MnemeHTTPClient

extension ClusterAdmin {
    /// Clients give up on a request after ten seconds.
    private static let firstAnswerMilliseconds = 8_000
    /// The thresholds of recall and of the duplicate check assume that unrelated texts have a lower cosine.
    private static let unrelatedCosineMax: Float = 0.3
    /// Few enough for a slow endpoint.
    private static let unrelatedTexts = CommonDirection.texts.prefix(4)
    private static let checkTime = Duration.seconds(2)
    private static let inputBytes = 64...32_768
    private static let refusedListedMax = 1_000

    /// The external models that this node has loaded: the current one and the next.
    public var externalModels: [ExternalEmbedder] { operations.options.externalModels() }

    /// Switches the cluster to a model behind an OpenAI-compatible endpoint, once this node has had a vector from it.
    /// If the cluster has already chosen that model, its vectors are kept, and only the way to reach it changes.
    /// A model whose cosines are all high is centred.
    /// - Parameter requested: The endpoint, the name and the settings. The other fields are filled in.
    public func useModel(
        _ requested: ExternalModel, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ModelChange> {
        try caller.authorize(.admin)
        try operations.fleetView.requireRoot(caller)
        var model = try Self.validated(requested)
        guard let environment = operations.options.embeddingEnvironment else {
            let reason = "embeddings are off on this node; restart it without --no-embeddings and MNEME_EMBEDDINGS=off"
            throw OperationError(.conflict(reason))
        }
        try await operations.barrier(.linearizable, caller)
        let endpoint = EmbeddingEndpoint(url: model.endpoint, name: model.name, environment: environment)
        // A closed endpoint keeps no connection.
        await endpoint.close()
        let deadline =
            ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: Self.firstAnswerMilliseconds))
        try await Self.identify(&model, at: endpoint, until: deadline)
        let known = await service.status().models.external.filter {
            ($0.name, $0.queryPrefix, $0.documentPrefix) == (model.name, model.queryPrefix, model.documentPrefix)
                && ExternalEmbedder.isSameModel($0.fingerprint, model.fingerprint)
        }
        var isCentred = known.contains(where: \.isCentred)
        if !isCentred {
            isCentred =
                try await Self.unrelatedCosine(of: model, at: endpoint, until: deadline) > Self.unrelatedCosineMax
        }
        // A shard that cannot centre would compare its plain vectors with the centred ones.
        if isCentred { try await FleetCoordinator(operations).requireSupportedShards() }
        let same = known.first { $0.isCentred == isCentred }
        model.fingerprint = same?.fingerprint ?? model.fingerprint
        model.tag = same?.tag ?? Self.tag(of: model, isCentred: isCentred)
        let found = try await operations.submitCounting(
            .model(.choice(.external(model))), caller, needs: .admin, at: operations.now())
        let warning = found.value > 0 ? await memoryWarning(dimension: model.vectorModel.dimension) : nil
        return found.with(ModelChange(tag: model.tag, isInProgress: found.value > 0, warning: warning))
    }

    /// Returns the mean cosine of some unrelated texts.
    private static func unrelatedCosine(
        of model: ExternalModel, at endpoint: EmbeddingEndpoint, until deadline: ContinuousClock.Instant
    ) async throws(OperationError) -> Float {
        func embed(_ texts: [String]) async throws(EndpointFailure) -> [[Float]] {
            do {
                return try await endpoint.embed(texts, isCheck: true, within: deadline - .now).vectors.compactMap(
                    \.self)
            } catch {
                // An endpoint may take only one text in a request.
                guard case .rejected = error.kind, texts.count > 1 else { throw error }
                var vectors: [[Float]] = []
                for text in texts { vectors += try await embed([text]) }
                return vectors
            }
        }
        let vectors: [[Float]]
        do { vectors = try await embed(unrelatedTexts.map { model.documentPrefix + $0 }) } catch {
            throw unusable(model, because: error.text)
        }
        let cosines = vectors.indices.flatMap { index in
            vectors[..<index].map { zip($0, vectors[index]).map(*).reduce(0, +) }
        }
        return cosines.reduce(0, +) / Float(max(1, cosines.count))
    }

    private static func unusable(_ model: ExternalModel, because reason: String) -> OperationError {
        OperationError(
            .conflict("the embedding endpoint \(model.endpoint) cannot be used: \(reason). Nothing was changed"))
    }

    private static func validated(_ requested: ExternalModel) throws(OperationError) -> ExternalModel {
        var model = requested
        do { model.endpoint = try ModelAPIURL(model.endpoint).description } catch {
            throw .invalid("invalid endpoint: \(error)")
        }
        if Validation.isBlank(model.name) { throw .invalid("name is required: the model's name at the endpoint") }
        let texts = [
            ("name", model.name), ("endpoint", model.endpoint), ("query_prefix", model.queryPrefix),
            ("document_prefix", model.documentPrefix),
        ]
        for (field, text) in texts where text.utf8.count > ExternalModel.fieldBytesMax || text.utf8.contains(0) {
            throw .invalid("\(field) must have at most \(ExternalModel.fieldBytesMax) bytes and no NUL character")
        }
        guard inputBytes.contains(model.inputBytesMax) else {
            throw .invalid("max_input_bytes must be \(inputBytes.lowerBound) to \(inputBytes.upperBound)")
        }
        return model
    }

    /// Asks the endpoint for the model's fingerprint, which also gives its dimension.
    private static func identify(
        _ model: inout ExternalModel, at endpoint: EmbeddingEndpoint, until deadline: ContinuousClock.Instant
    ) async throws(OperationError) {
        func unusable(_ reason: String) -> OperationError { Self.unusable(model, because: reason) }
        let answer: EmbeddingEndpoint.Answer
        do { answer = try await endpoint.fingerprint(within: deadline - .now) } catch {
            throw unusable(error.text + (error.kind == .timedOut ? ", and try again if it was loading the model" : ""))
        }
        let dimensionMax = CommandLimits.vectorBytesMax / 4
        guard answer.dimension <= dimensionMax else {
            throw unusable(
                "its vectors have \(answer.dimension) dimensions; choose a model with at most \(dimensionMax)")
        }
        guard let fingerprint = answer.vectors[0] else {
            throw unusable("it returned a vector that is zero or not finite; check that it serves an embedding model")
        }
        model.fingerprint = fingerprint
        model.answeredName = answer.name ?? model.name
        guard model.answeredName.utf8.count <= ExternalModel.fieldBytesMax else {
            throw unusable("its response names a model of more than \(ExternalModel.fieldBytesMax) bytes")
        }
    }

    /// Returns the model's name, reduced to what is safe in any output, and a hash of all that decides its vectors.
    private static func tag(of model: ExternalModel, isCentred: Bool) -> String {
        let settings = [model.name, model.queryPrefix, model.documentPrefix].joined(separator: "\0")
        let bytes = Array(settings.utf8) + VectorBytes.bytes(model.fingerprint)
        let name = model.name.suffix(100).map {
            $0.isASCII && ($0.isLetter || $0.isNumber || "._:/".contains($0)) ? $0 : "-"
        }
        let hash = bytes.withUnsafeBytes { SHA256Digest.hexadecimal(of: $0) }.prefix(8)
        return "\(String(name))\(isCentred ? ExternalModel.centredMark : "")@\(hash)"
    }

    /// Sends a request to each external model's endpoint, so that `ExternalEmbedder.health` is up to date.
    public func checkExternalModels(_ caller: Caller) async {
        for embedder in externalModels { await embedder.check(within: Self.checkTime) }
    }

    /// Counts the texts that the endpoint of an external model refused.
    /// - Returns: Also the first thousand of them, if the caller is an administrator.
    public func refusedTexts(
        of tag: String, _ caller: Caller
    ) async throws(OperationError) -> (count: Int, texts: [RefusedText]) {
        // The caller learns the count either way.
        let limit = (try? caller.authorize(.admin)) == nil ? 0 : Self.refusedListedMax
        do throws(ServiceError) {
            return try await service.read { (reader) throws(StoreError) in
                (try reader.refusedCount(of: tag), try reader.refusedTexts(of: tag, limit: limit))
            }
        } catch {
            throw operations.failure(error, during: "refused texts")
        }
    }

    /// The metrics of embedding in Prometheus text format. Those of endpoints are 0 without an external model.
    func externalModelMetrics() async -> String {
        let status = await service.status()
        let health = externalModels.map(\.health)
        var refused = 0
        for tag in status.models.external.map(\.tag) {
            let count = await service.readIfPossible { (reader) throws(StoreError) in try reader.refusedCount(of: tag) }
            refused += count ?? 0
        }
        let isDown = health.contains { $0.problem != nil }
        var text = PrometheusText(prefix: "mneme_embedding_", labels: [("node", "\(status.nodeID)")])
        text.metric("endpoint_down", .gauge, "1 while this node cannot use its embedding endpoint.", isDown ? 1 : 0)
        text.metric(
            "failures_total", .counter, "Requests to the endpoint that failed.", health.reduce(0) { $0 + $1.failures })
        text.metric("refused_texts", .gauge, "Memories and records whose texts the endpoint refused.", refused)
        text.metric("requests_total", .counter, "Requests to the endpoint.", health.reduce(0) { $0 + $1.requests })
        let embedded = operations.embedding?.embeddedTextCount ?? 0
        text.metric("texts_total", .counter, "Texts that the current built-in model has embedded.", embedded)
        return text.string
    }
}
