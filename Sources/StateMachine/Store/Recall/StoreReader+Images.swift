// Serves the rows of a recall from the images of its namespaces, so that it needs no SQL.

extension StoreReader {
    /// A recall over more namespaces reads its rows from SQLite.
    private static let imagesPerRecallMax = 16

    /// Returns a reader that has the images of all namespaces that a query may match, or else none. It loads those that
    /// are missing.
    func withImages(for query: RecallQuery) throws(StoreError) -> StoreReader {
        guard plansForFewRows, query.ranking != .compat, query.hasOnlyConditionsOfPlace,
            let ranges = RowFilter.readableRanges(of: query), let table = exactDirectory?.namespaces
        else { return self }
        let numbers = table.numbers(in: ranges)
        guard numbers.count <= Self.imagesPerRecallMax, numbers.allSatisfy({ table[$0].rows <= Reach.rowsMax })
        else { return self }
        var images: [NamespaceImage] = []
        for number in numbers {
            guard let image = try image(of: table[number]) else { return self }
            images.append(image)
        }
        var reader = self
        reader.images = images
        return reader
    }

    /// Returns a row of the images, or nil if it is in none.
    func imagedMemory(row: Int64) -> Memory? {
        for image in images ?? [] {
            if let memory = image[row] { return memory }
        }
        return nil
    }

    /// Returns a row of the images if it meets `conditions(of:now:)`. All their rows are in the query's namespaces.
    func imagedMemory(row: Int64, matching query: RecallQuery, now: String) -> Memory? {
        guard let memory = imagedMemory(row: row), canRead(memory.namespace), !hides(memory.namespace) else {
            return nil
        }
        let isLive = memory.expiresAt.map { now.utf8.lexicographicallyPrecedes($0.utf8) } ?? true
        let isVisible = query.asAgent.map { Visibility(from: $0).includes(memory) } ?? true
        return isLive && isVisible ? memory : nil
    }

    private func image(of namespace: NamespaceTable.Entry) throws(StoreError) -> NamespaceImage? {
        let lookup = index.state.withLock { state in
            state.appliedIndex == appliedIndex ? state.images.use(namespace.number, at: appliedIndex) : .unavailable
        }
        switch lookup {
        case .found(let image): return image
        case .unavailable: return nil
        case .wanted:
            do {
                let image = try loadImage(of: namespace.name)
                index.state.withLock { $0.images.finishLoad(of: namespace.number, at: appliedIndex, with: image) }
                return image
            } catch {
                index.state.withLock { $0.images.cancelLoad(of: namespace.number, at: appliedIndex) }
                throw error
            }
        }
    }

    /// - Returns: nil if the namespace is too large.
    private func loadImage(of namespace: String) throws(StoreError) -> NamespaceImage? {
        let bytesMax = index.state.withLock { $0.images.imageBytesMax }
        var image = NamespaceImage()
        for row in try rows("SELECT row FROM memories WHERE namespace = ?", [.text(namespace)]).sorted() {
            image.write(try memory(row: row), row: row)
            if image.heapBytes > bytesMax { return nil }
        }
        return image
    }
}

extension RecallQuery {
    /// Whether its only conditions are its namespaces and what the caller may see.
    var hasOnlyConditionsOfPlace: Bool { tier == nil && since == nil && until == nil && tags.isEmpty && filter == nil }
}
