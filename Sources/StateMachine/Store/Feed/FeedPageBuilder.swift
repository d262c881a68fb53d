// Fills a page of the feed from four sources in turn: the change stream, expiries, a walk, and new vectors.
//
// A change only says where to look, and the page has what is there now. A page may therefore be ahead of its position
// and repeat a row later, but never has an older row than the page before it. This is why a walk needs no coordination
// with the stream.

extension StoreReader {
    /// Returns the page after the query's position.
    public func feed(_ query: FeedQuery, cluster: UInt64, nowNanoseconds: Int64) throws(StoreError) -> FeedPage {
        let withheld = try subtreeRules().filter { !$0.allows(region: query.region) }
        let reachHash = reachHash(without: withheld)
        let restart = try restart(
            after: query.after, cluster: cluster, reach: reachHash, nowNanoseconds: nowNanoseconds)
        var position =
            (restart == nil ? query.after : nil)
            ?? FeedPosition(
                cluster: cluster, index: appliedIndex, reach: reachHash, nanoseconds: nowNanoseconds,
                change: Change.lastNumber(atIndex: appliedIndex),
                expiryTime: Timestamp.text(nanoseconds: nowNanoseconds), walk: .memories(afterRow: 0))
        position.index = appliedIndex
        position.nanoseconds = max(position.nanoseconds, nowNanoseconds)
        let model = try feedModel()
        let modelHash = FeedPosition.hash([model ?? ""])
        if position.model != modelHash {
            position.model = modelHash
            position.vector = .init()
        }
        var builder = FeedPageBuilder(
            self, query, withheld, FeedPage(position: position, restart: restart, model: model))
        return try builder.finish()
    }

    private func reachHash(without withheld: SubtreeRules) -> UInt64 {
        let ranges = namespaces?.ranges.map { $0.root + ($0.isSubtree ? "/**" : "") } ?? [Grant.everywhere]
        return FeedPosition.hash([viewingNamespace ?? ""] + ranges.sorted() + withheld.all.map { "not " + $0.pattern })
    }

    private func restart(
        after position: FeedPosition?, cluster: UInt64, reach reachHash: UInt64, nowNanoseconds: Int64
    ) throws(StoreError) -> FeedPage.Restart? {
        guard let position else { return .start }
        let isAhead = position.index > appliedIndex || position.change > Change.lastNumber(atIndex: appliedIndex)
        if position.cluster != cluster || isAhead { return .cluster }
        if position.reach != reachHash { return .grants }
        if try changes(after: position.change, limit: 0).hasGap { return .gap }
        let latest = Timestamp.adding(seconds: TouchRule.clockToleranceSeconds, to: nowNanoseconds)
        return position.nanoseconds > latest ? .clock : nil
    }
}

private struct FeedPageBuilder {
    /// A page ends with the item that takes it past one of these limits.
    private static let bytesMax = 4 << 20
    private static let linksMax = 2_000
    private static let passagesMax = 200
    /// If a memory with more links than this comes into view, a walk delivers them.
    private static let linksOfMemoryMax = 10_000
    /// Changes are read in small batches, because each may hold a whole memory.
    private static let changesAtOnce = 64

    private let reader: StoreReader
    private let query: FeedQuery
    /// The rules of the subtrees that the follower may not store.
    private let withheld: SubtreeRules
    private let now: String
    private var page: FeedPage
    /// The items that the page already has. Ids are compared by bytes.
    private var seen = Set<Item>()

    private enum Item: Hashable {
        case gone([UInt8])
        case memory([UInt8])
        case dependents(row: Int64)
        case vectors(row: Int64)
        case link([[UInt8]])

        init(_ key: LinkKey) { self = .link([key.sourceID, key.targetID, key.relation].map { Array($0.utf8) }) }
    }

    init(_ reader: StoreReader, _ query: FeedQuery, _ withheld: SubtreeRules, _ page: FeedPage) {
        self.reader = reader
        self.query = query
        self.withheld = withheld
        self.page = page
        now = Timestamp.text(nanoseconds: page.position.nanoseconds)
    }

    private var isFull: Bool { page.bytes >= Self.bytesMax || page.links.count >= Self.linksMax }

    /// Each source is read only if those before it are exhausted, so that neither a walk nor vectors cause a gap.
    mutating func finish() throws(StoreError) -> FeedPage {
        page.hasMore = true
        page.awaitsArrivals = reader.fleet?.move?.phase == .active
        if try addChanges(), try addExpiries(), try addWalk(), try addNewVectors() { page.hasMore = false }
        switch page.position.walk {
        case .memories(let row): page.progress = min(1, Double(row) / Double(max(1, reader.allocatedRowCount)))
        case .links: page.progress = 1
        case nil: break
        }
        return page
    }

    // MARK: The sources, each of which returns whether it is exhausted

    private mutating func addChanges() throws(StoreError) -> Bool {
        var count = 0
        while true {
            let changes = try reader.changes(after: page.position.change, limit: Self.changesAtOnce).changes
            for change in changes {
                if isFull || count == query.limit {
                    page.lagNanoseconds = max(0, Timestamp.difference(page.position.nanoseconds, change.atNanoseconds))
                    return false
                }
                try add(change)
                page.position.change = change.number
                count += 1
            }
            if changes.count < Self.changesAtOnce { break }
        }
        page.position.change = Change.lastNumber(atIndex: reader.appliedIndex)
        return true
    }

    /// Reports the memories that have expired but are still stored. Their expiry makes no change.
    private mutating func addExpiries() throws(StoreError) -> Bool {
        let expired = try reader.headers(
            expiringAfter: (page.position.expiryTime, page.position.expiryRow), through: now, limit: query.limit)
        for header in expired where canSee(header.place) { addGone(header.id) }
        let last = expired.count == query.limit ? expired.last : nil
        page.position.expiryTime = last?.expiresAt ?? now
        page.position.expiryRow = last?.row ?? .max
        return last == nil
    }

    private mutating func addWalk() throws(StoreError) -> Bool {
        if case .memories(let row) = page.position.walk, try !walkMemories(afterRow: row) { return false }
        if case .links(let key) = page.position.walk { return try walkLinks(after: key) }
        return true
    }

    private mutating func walkMemories(afterRow start: Int64) throws(StoreError) -> Bool {
        let headers = try reader.headers(afterRow: start, limit: query.limit)
        for (offset, header) in headers.enumerated() {
            if isShown(header) { try addMemory(header) }
            guard isFull || offset + 1 == query.limit else { continue }
            page.range = .init(after: start, through: header.row)
            page.position.walk = .memories(afterRow: header.row)
            return false
        }
        page.range = .init(after: start, through: nil)
        page.position.walk = .links(after: nil)
        return true
    }

    /// A page ends only at a link that it delivers, because the range and the position must not name a hidden one.
    private mutating func walkLinks(after start: LinkKey?) throws(StoreError) -> Bool {
        var last = start
        var count = 0
        while case let links = try reader.wholeLinks(after: last, limit: query.limit), !links.isEmpty {
            for link in links where try isShown(link.key) {
                add(link)
                count += 1
                guard isFull || count == query.limit else { continue }
                page.linkRange = .init(after: start, through: link.key)
                page.position.walk = .links(after: link.key)
                return false
            }
            last = links.last?.key
        }
        page.linkRange = .init(after: start, through: nil)
        page.position.walk = nil
        return true
    }

    private mutating func addNewVectors() throws(StoreError) -> Bool {
        guard query.advancesVectors, let model = page.model else { return true }
        let written = try reader.vectorKeys(after: page.position.vector, limit: query.limit)
        var passages = 0
        for (key, writtenModel) in written {
            if isFull || passages >= Self.passagesMax { return false }
            page.position.vector = key
            guard writtenModel.hasSameBytes(as: model), let header = try reader.header(row: key.row), isShown(header)
            else { continue }
            passages += try addVectors(header, of: model)
        }
        return written.count < query.limit
    }

    // MARK: Items

    private mutating func add(_ change: Change) throws(StoreError) {
        switch change.kind {
        case .stored, .restored, .deleted, .archived, .expired, .recalled, .movedIn, .movedOut:
            let isInReach = canSee(change.place)
            let wasInReach = canSee(change.otherPlace)
            guard let header = try reader.header(id: change.id), isShown(header) else {
                if isInReach || wasInReach { addGone(change.id) }
                return
            }
            // The changes of a memory's links are hidden while it is out of reach, so the follower must start anew.
            let hasLeft = wasInReach && !isInReach
            if hasLeft { addGone(change.id) }
            try addMemory(header)
            let wasShown =
                change.before.map {
                    reader.canSee($0) && withheld.over($0.namespace).isEmpty && !isExpired($0.expiresAt)
                } ?? false
            if hasLeft || !wasShown || change.kind == .restored { try addDependents(header) }
        case .linked, .unlinked, .invalidated:
            let key = LinkKey(sourceID: change.id, targetID: change.other ?? "", relation: change.detail ?? "")
            guard canSee(change.place), canSee(change.otherPlace), seen.insert(Item(key)).inserted
            else { return }
            if let link = try reader.wholeLink(key), try isShown(key) {
                page.links.append(link)
            } else {
                page.goneLinks.append(key)
            }
        case .queued, .voted, .decided, .standardSet, .standardCleared, .purged, .aliased, .key, .signer, .erased,
            .recordPut, .recordDeleted, .handover:
            break
        }
    }

    private mutating func addGone(_ id: String) {
        if seen.insert(.gone(Array(id.utf8))).inserted { page.gone.append(id) }
    }

    private mutating func addMemory(_ header: MemoryHeader) throws(StoreError) {
        guard seen.insert(.memory(Array(header.id.utf8))).inserted else { return }
        let memory = try reader.memory(row: header.row)
        let words = reader.indexedWords(in: [memory.title, memory.content] + memory.tags)
        let hasVectors = try reader.vectorKey(row: header.row, model: page.model) != nil
        page.memories.append(
            FeedPage.Row(
                row: header.row, memory: memory, scope: header.scope, agentID: header.agentID, words: words,
                digest: memory.feedDigest,
                text: hasVectors ? TextDigest(title: memory.title, content: memory.content) : nil))
        page.bytes += words.reduce(memory.estimatedBytes) { $0 + $1.utf8.count + 3 }
    }

    /// Adds the links and vectors that earlier pages left out, or had deleted, while the memory was not shown.
    private mutating func addDependents(_ header: MemoryHeader) throws(StoreError) {
        guard seen.insert(.dependents(row: header.row)).inserted else { return }
        if let model = page.model, let key = try reader.vectorKey(row: header.row, model: model),
            key <= page.position.vector
        {
            try addVectors(header, of: model)
        }
        if case .memories = page.position.walk { return }
        let links = try reader.wholeLinks(of: header.id, limit: Self.linksOfMemoryMax + 1)
        guard links.count <= Self.linksOfMemoryMax else {
            page.position.walk = .links(after: nil)
            return
        }
        for link in links where try isShown(link.key) { add(link) }
    }

    private mutating func add(_ link: ImportedLink) {
        if seen.insert(Item(link.key)).inserted { page.links.append(link) }
    }

    /// - Returns: the number of vectors added.
    @discardableResult
    private mutating func addVectors(_ header: MemoryHeader, of model: String) throws(StoreError) -> Int {
        guard seen.insert(.vectors(row: header.row)).inserted else { return 0 }
        let passages = try reader.halfVectors(row: header.row, model: model)
        guard !passages.isEmpty else { return 0 }
        let memory = try reader.memory(row: header.row)
        page.vectors.append(
            FeedPage.Vectors(
                id: header.id, text: TextDigest(title: memory.title, content: memory.content), passages: passages))
        page.bytes += passages.reduce(0) { $0 + $1.count }
        return passages.count
    }

    private func canSee(_ place: Change.Place?) -> Bool {
        reader.canSee(place) && place.map { withheld.over($0.namespace).isEmpty } ?? true
    }

    private func isExpired(_ expiresAt: String?) -> Bool {
        expiresAt.map { !now.utf8.lexicographicallyPrecedes($0.utf8) } ?? false
    }

    private func isShown(_ header: MemoryHeader) -> Bool {
        canSee(header.place) && !reader.hides(header.place.namespace) && !isExpired(header.expiresAt)
    }

    private func isShown(_ key: LinkKey) throws(StoreError) -> Bool {
        for id in [key.sourceID, key.targetID] where try reader.header(id: id).map(isShown) != true { return false }
        return true
    }
}
