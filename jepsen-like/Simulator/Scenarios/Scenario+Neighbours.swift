import Raft

/// Scenarios with two clusters of the same name on one network, where each message also reaches the node with the same
/// ID in the other cluster.
///
/// The simulated network has no connections, so the real handshake is run for every message.
extension Scenario {
    static let neighbours = [
        neighbour("neighbours", "that have identities", level: Configuration.identityLevel),
        neighbour("early-neighbours", "that have no identities yet", level: 1),
    ]

    private static func neighbour(_ name: String, _ which: String, level: UInt16) -> Scenario {
        Scenario(
            name: name, purpose: "clusters with the same name \(which) neither accept nor halt each other",
            prepare: { $0.core.featureLevelMax = level },
            play: { fixture in
                var rng = fixture.rng
                // The other cluster's nodes 4 and 5 look like members that the smaller cluster does not know about yet.
                var options = fixture.cluster.options
                options.nodeCount = 5
                let other = ScenarioFixture(seed: rng.next(), options: options)
                try other.begin()
                for (from, to) in [(fixture, other), (other, fixture)] {
                    from.cluster.onMessage = { [unowned from, unowned to] in misdeliver($0, from: from, to: to) }
                }
                for _ in 0..<6 {
                    for side in [fixture, other] {
                        let node = side.nodes[rng.next(below: side.nodes.count)]
                        side.cluster.crash(node)
                        side.advance(timeouts: 4)
                        try side.cluster.start(node)
                        try side.wait("a leader", 100) { side.cluster.leader != nil }
                        if let leader = side.cluster.leader { side.write(on: leader) }
                    }
                }
                fixture.cluster.onMessage = { _ in }
                let identities = Set(fixture.nodes.map { fixture.cluster.node($0).admission.configuration.identity })
                if identities.count != 1 || identities.contains(0) != (level < Configuration.identityLevel) {
                    fixture.recordFinding(.correctness, "the nodes have the identities \(identities.sorted())")
                }
                other.checkResults()
                for finding in other.finish().findings {
                    fixture.recordFinding(.correctness, "the neighbour: \(finding)")
                }
            })
    }

    private static func misdeliver(_ message: RaftMessage, from home: ScenarioFixture, to other: ScenarioFixture) {
        let dialler = home.cluster.node(message.from).admission
        let hello = Hello(
            clusterID: dialler.clusterID, from: message.from, to: message.to, incarnation: dialler.incarnation,
            claim: dialler.claim(to: message.to))
        if let reason = home.cluster.node(message.to).admission.refusal(of: hello) {
            home.recordFinding(.liveness, "\(message.to) refuses \(message.from) of its own cluster: \(reason)")
        }
        guard other.nodes.contains(message.to) else { return }
        let stranger = other.cluster.node(message.to).admission
        guard let reason = stranger.refusal(of: hello) else {
            return home.recordFinding(.correctness, "\(message.to) of the other cluster listens to \(message.from)")
        }
        let refusal = HandshakeRefusal(reason: reason, from: message.to)
        if dialler.isDismissed(by: refusal, proof: stranger.proof(to: message.from)) {
            home.recordFinding(.correctness, "\(message.from) ends on the word of a stranger: \(reason)")
        }
    }
}

extension SimulatedNode {
    fileprivate var admission: PeerAdmission {
        var admission = PeerAdmission(
            nodeID: id, clusterID: [UInt8](repeating: 7, count: Hello.clusterIDBytes), incarnation: runs.incarnation,
            configuration: committedConfiguration?.configuration ?? Configuration.none)
        admission.newest = configuration?.configuration ?? Configuration.none
        return admission
    }
}
