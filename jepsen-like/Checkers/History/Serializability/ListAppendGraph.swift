/// The dependencies between the transactions of a list-append history.
///
/// The graph is complete: when it has no cycle, and none with real time either, any order along its edges gives every
/// read what it saw. So no anomaly of a history whose reads agree with each other goes unseen.
///
/// Where there would be many edges, junctions stand for them; none is left out.
struct ListAppendGraph {
    private(set) var graph: DependencyGraph
    private let versions: ListAppendVersions

    init(_ versions: ListAppendVersions) {
        self.versions = versions
        graph = DependencyGraph(transactionCount: versions.history.calls.count)
        addProcesses()
        var wholeReaders = [[Int32]](repeating: [], count: versions.keys.count)
        for read in versions.history.reads where read.outerCount >= 0 && versions.keys[Int(read.key)].isUsable {
            if add(read) { wholeReaders[Int(read.key)].append(read.transaction) }
        }
        for (number, key) in versions.keys.enumerated() where key.isUsable {
            addWrites(of: key)
            addReadersBefore(key.unseen, wholeReaders[number])
        }
        graph.close()
    }

    private func writer(_ append: Int32) -> Int32 { versions.history.appends[Int(append)].transaction }

    /// An operation whose end nobody knows may take effect later than the next one of its process.
    private mutating func addProcesses() {
        var last: [Int: Int32] = [:]
        for (number, transaction) in versions.history.transactions.enumerated() where versions.isCommitted[number] {
            if let before = last[transaction.process] { graph.add(before, Int32(number), .process) }
            if transaction.outcome == .ok { last[transaction.process] = Int32(number) }
        }
    }

    /// - Returns: whether the read saw all that anybody saw.
    private mutating func add(_ read: ListAppendHistory.Read) -> Bool {
        let order = versions.keys[Int(read.key)].order
        let count = Int(read.outerCount)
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

    /// Whoever saw the whole list came before all whose appends nobody saw.
    private mutating func addReadersBefore(_ unseen: [Int32], _ readers: [Int32]) {
        guard !unseen.isEmpty, !readers.isEmpty else { return }
        let writers = Set(unseen.map(writer))
        let junction = graph.addJunction()
        for append in unseen { graph.add(junction, writer(append), .junction, append: append) }
        // A transaction is not before itself, so one that did both cannot use the junction. The edges of two such
        // transactions are enough: they are a cycle already.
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
