/// The memories of one namespace, as a query of the committed state would return them.
struct NamespaceImage {
    /// Ascending.
    private(set) var rows: [Int64] = []
    private(set) var memories: [Memory] = []
    private(set) var heapBytes = 0

    subscript(row: Int64) -> Memory? { position(of: row).map { memories[$0] } }

    mutating func write(_ memory: Memory, row: Int64) {
        remove(row: row)
        let position = firstPosition(from: row)
        rows.insert(row, at: position)
        memories.insert(memory, at: position)
        heapBytes += memory.heapBytes
    }

    mutating func apply(_ change: RowChange) {
        switch change {
        case .written(let row, let memory, _): write(memory, row: row)
        case .touched(let row, let columns, _):
            if let position = position(of: row) { columns.copy(to: &memories[position]) }
        case .accessed(let row, let access):
            guard let position = position(of: row) else { return }
            memories[position].accessCount = Int(access.count)
            memories[position].lastAccessedAt = access.time
        case .removed(let row): remove(row: row)
        case .measured, .superseded, .recordText, .vectors, .vectorsRemoved: break
        }
    }

    private mutating func remove(row: Int64) {
        guard let position = position(of: row) else { return }
        rows.remove(at: position)
        heapBytes -= memories.remove(at: position).heapBytes
    }

    private func position(of row: Int64) -> Int? {
        let position = firstPosition(from: row)
        return position < rows.count && rows[position] == row ? position : nil
    }

    private func firstPosition(from row: Int64) -> Int { rows.partitionPoint { $0 < row } }
}

/// The images of the namespaces that are being recalled from, by their numbers in the `RowDirectory`.
///
/// Invariant: every image has exactly the rows of its namespace at the index of the `RecallIndex.State` that holds it.
struct NamespaceImages {
    private struct Entry {
        /// Nil during the load, and if the namespace is too large, so that no recall tries to load it again.
        var image: NamespaceImage?
        /// The log index at which a reader is loading the image, and the changes since then.
        var load: (index: UInt64, missed: [RowChange])?
        var isUsed = true

        var heapBytes: Int { MemoryLayout<Entry>.stride + (image?.heapBytes ?? 0) }
    }

    /// One image may take this share of the budget, which also bounds the time to load it.
    private static let imagesMin = 64
    /// A full cache evicts after this many misses for each image. Loads are therefore a small share of the recalls, even
    /// if these spread over far more namespaces than fit.
    private static let missesPerEviction = 16

    private var entries: [UInt32: Entry] = [:]
    private var missCount = 0
    private(set) var heapBytes = 0
    var bytesMax = 0

    var imageBytesMax: Int { bytesMax / Self.imagesMin }
    var all: [UInt32: NamespaceImage] { entries.compactMapValues(\.image) }

    enum Lookup {
        case found(NamespaceImage)
        /// The caller must call `finishLoad` or `cancelLoad`.
        case wanted
        case unavailable
    }

    /// - Parameter index: The log index of the images, at which a wanted one must be loaded.
    mutating func use(_ namespace: UInt32, at index: UInt64) -> Lookup {
        guard let position = entries.index(forKey: namespace) else {
            guard makeRoom() else { return .unavailable }
            insert(Entry(load: (index, [])), of: namespace)
            return .wanted
        }
        entries.values[position].isUsed = true
        return entries.values[position].image.map { .found($0) } ?? .unavailable
    }

    /// - Parameter image: The rows at `index`, or nil if the namespace is too large.
    mutating func finishLoad(of namespace: UInt32, at index: UInt64, with image: NamespaceImage?) {
        guard let load = entries[namespace]?.load, load.index == index else { return }
        remove(namespace)
        insert(Entry(image: image), of: namespace)
        for change in load.missed { apply(change, to: namespace) }
    }

    mutating func cancelLoad(of namespace: UInt32, at index: UInt64) {
        if entries[namespace]?.load?.index == index { remove(namespace) }
    }

    /// - Parameter directory: must not reflect `change` yet.
    mutating func apply(_ change: RowChange, _ directory: RowDirectory) {
        guard !entries.isEmpty else { return }
        switch change {
        case .written(let row, let memory, _):
            let namespace = directory.namespaces.number(of: memory.namespace)
            if directory.packed(row)?.namespace != namespace { remove(row: row, directory) }
            if let namespace { apply(change, to: namespace) }
        case .touched(let row, _, _), .accessed(let row, _):
            if let namespace = directory.packed(row)?.namespace { apply(change, to: namespace) }
        case .removed(let row): remove(row: row, directory)
        case .measured, .superseded, .recordText, .vectors, .vectorsRemoved: break
        }
    }

    private mutating func remove(row: Int64, _ directory: RowDirectory) {
        guard let namespace = directory.packed(row)?.namespace else { return }
        // The number of an empty namespace is given to another one.
        guard directory.namespaces[namespace].rows > 1 else { return remove(namespace) }
        apply(.removed(row: row), to: namespace)
    }

    private mutating func apply(_ change: RowChange, to namespace: UInt32) {
        guard let position = entries.index(forKey: namespace) else { return }
        entries.values[position].load?.missed.append(change)
        guard var image = entries.values[position].image.take() else { return }
        heapBytes -= image.heapBytes
        image.apply(change)
        heapBytes += image.heapBytes
        entries.values[position].image = image
        if image.heapBytes > imageBytesMax || heapBytes > bytesMax { remove(namespace) }
    }

    private mutating func insert(_ entry: Entry, of namespace: UInt32) {
        guard heapBytes + entry.heapBytes <= bytesMax else { return }
        entries[namespace] = entry
        heapBytes += entry.heapBytes
    }

    private mutating func remove(_ namespace: UInt32) {
        heapBytes -= entries.removeValue(forKey: namespace)?.heapBytes ?? 0
    }

    /// Evicts the images that have not been used since the previous eviction, if one is due.
    /// - Returns: whether another image fits.
    private mutating func makeRoom() -> Bool {
        var hasRoom: Bool { heapBytes + imageBytesMax < bytesMax }
        if hasRoom { return true }
        missCount += 1
        guard missCount >= Self.missesPerEviction * entries.count else { return false }
        missCount = 0
        entries = entries.filter(\.value.isUsed).mapValues { Entry(image: $0.image, load: $0.load, isUsed: false) }
        heapBytes = entries.values.reduce(0) { $0 + $1.heapBytes }
        return hasRoom
    }
}

extension Memory {
    /// An estimate that a touch does not change.
    fileprivate var heapBytes: Int {
        let allocationBytes = 40
        let timeBytes = 4 * (allocationBytes + 40)
        let texts = [id, namespace, title, content, source, metadata] + tags
        // A short string needs no allocation.
        let textBytes = texts.map(\.utf8.count).filter { $0 > 15 }.reduce(0) { $0 + allocationBytes + $1 }
        return MemoryLayout<Memory>.stride + MemoryLayout<String>.stride * tags.count + timeBytes + textBytes
    }
}
