/// Builds the dependency graph of a list-append history.
///
/// The graph is complete: if it has no cycle, even with real-time order added, every topological order gives each read
/// the list that it returned. So no anomaly is missed in a history whose reads agree with each other.
///
/// Junction nodes replace large sets of edges, but no dependency is omitted.
struct ListAppendGraph {
    private(set) var graph: DependencyGraph
    private let versions: ListAppendVersions

    init(_ versions: ListAppendVersions) {
        self.versions = versions
        graph = DependencyGraph(transactionCount: versions.history.calls.count)
        addProcesses()
        var wholeReaders = [[Int32]](repeating: [], count: versions.keys.count)
        for read in versions.history.reads where read.externalCount >= 0 && versions.keys[Int(read.key)].isUsable {
            if add(read) { wholeReaders[Int(read.key)].append(read.transaction) }
        }
        for (number, key) in versions.keys.enumerated() where key.isUsable {
            addWrites(of: key)
            addReadersBefore(key.unseen, wholeReaders[number])
        }
        graph.close()
    }

    private func writer(_ append: Int32) -> Int32 { versions.history.appends[Int(append)].transaction }

    /// Adds process-order edges. An indeterminate transaction has no outgoing edge, because it may take effect after
    /// the next one of its process.
    private mutating func addProcesses() {
        var last: [Int: Int32] = [:]
        for (number, transaction) in versions.history.transactions.enumerated() where versions.isCommitted[number] {
            if let before = last[transaction.process] { graph.add(before, Int32(number), .process) }
            if transaction.outcome == .ok { last[transaction.process] = Int32(number) }
        }
    }

    /// Adds the write-read and read-write edges of a read.
    /// - Returns: whether the read observed the key's whole known version order.
    private mutating func add(_ read: ListAppendHistory.Read) -> Bool {
        let order = versions.keys[Int(read.key)].order
        let count = Int(read.externalCount)
        if count > 0, order[count - 1] >= 0 {
            graph.add(writer(order[count - 1]), read.transaction, .writeRead, append: order[count - 1])
        }
        guard count < order.count else { return true }
        if order[count] >= 0 {
            graph.add(read.transaction, writer(order[count]), .readWrite, append: order[count])
        }
        return false
    }

    private mutating func addWrites(of key: ListAppendVersions.Key) {
        var last: Int32 = -1
        for append in key.order where append >= 0 {
            if last >= 0 { graph.add(writer(last), writer(append), .writeWrite, append: append) }
            last = append
        }
        guard last >= 0 else { return }
        for append in key.unseen { graph.add(writer(last), writer(append), .writeWrite, append: append) }
    }

    /// Orders the transactions that read the whole list before all transactions whose appends were never observed.
    private mutating func addReadersBefore(_ unseen: [Int32], _ readers: [Int32]) {
        guard !unseen.isEmpty, !readers.isEmpty else { return }
        let writers = Set(unseen.map(writer))
        let junction = graph.addJunction()
        for append in unseen { graph.add(junction, writer(append), .junction, append: append) }
        // A transaction that is both a reader and a writer cannot use the junction, which would order it before itself.
        // Direct edges for two such transactions are enough, because they already form a cycle.
        var both: [Int32] = []
        for reader in readers {
            guard writers.contains(reader) else {
                graph.add(reader, junction, .readWrite)
                continue
            }
            both.append(reader)
            guard both.count <= 2 else { continue }
            for append in unseen { graph.add(reader, writer(append), .readWrite, append: append) }
        }
    }
}
