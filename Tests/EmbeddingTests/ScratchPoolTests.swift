import Testing

@testable import Embedding

/// Scratch memory is never shared by two calls, and the excess is released after a burst.
@Suite("Scratch pool")
struct ScratchPoolTests {
    @Test("overlapping calls get separate buffers, and idle buffers are reused up to the limit")
    func lending() {
        let pool = ScratchPool(idleMax: 2, for: .bert)
        let addresses = pool.with { first in
            pool.with { second in pool.with { third in [first.state, second.state, third.state] } }
        }
        #expect(Set(addresses).count == 3)
        #expect(pool.idleCount == 2)
        #expect(addresses.contains(pool.with { $0.state }))
        #expect(pool.idleCount == 2)
    }
}
