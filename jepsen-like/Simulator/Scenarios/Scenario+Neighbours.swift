import Raft

/// Two clusters of the same name on one network, where every message also finds the node of its id in the other.
///
/// The simulated network has no connections, so the product's handshake is played for each message.
extension Scenario {
    static let neighbours = [
        neighbour("neighbours", "that have identities", level: Configuration.identityLevel),
        neighbour("early-neighbours", "that have no identities yet", level: 1),
    ]

    private static func neighbour(_ name: String, _ which: String, level: UInt16) -> Scenario {
        Scenario(
            name: name, purpose: "clusters of one name \(which) neither hear nor end each other",
            prepare: { $0.core.featureLevelMax = level },
            play: { stage in
                var dice = stage.dice
                // Its nodes 4 and 5 look like members that the smaller cluster has not heard of yet.
                var options = stage.cluster.options
                options.nodeCount = 5
                let other = ScenarioStage(seed: dice.next(), options: options)
                try other.begin()
                for (from, to) in [(stage, other), (other, stage)] {
                    from.cluster.onMessage = { [unowned from, unowned to] in stray($0, from: from, to: to) }
                }
                for _ in 0..<6 {
                    for side in [stage, other] {
                        let node = side.nodes[dice.next(below: side.nodes.count)]
                        side.cluster.crash(node)
                        side.rest(4)
                        try side.cluster.start(node)
                        try side.wait("a leader", 100) { side.cluster.leader != nil }
                        if let leader = side.cluster.leader { side.write(on: leader) }
                    }
                }
                stage.cluster.onMessage = { _ in }
                let identities = Set(stage.nodes.map { stage.cluster.node($0).admission.configuration.identity })
                if identities.count != 1 || identities.contains(0) != (level < Configuration.identityLevel) {
                    stage.find(.correctness, "the nodes have the identities \(identities.sorted())")
                }
                other.judge()
                for finding in other.finish().findings { stage.find(.correctness, "the neighbour: \(finding)") }
            })
    }

    private static func stray(_ message: RaftMessage, from home: ScenarioStage, to other: ScenarioStage) {
        let dialler = home.cluster.node(message.from).admission
        let hello = Hello(
            clusterID: dialler.clusterID, from: message.from, to: message.to, incarnation: dialler.incarnation,
            claim: dialler.claim(to: message.to))
        if let reason = home.cluster.node(message.to).admission.refusal(of: hello) {
            home.find(.liveness, "\(message.to) refuses \(message.from) of its own cluster: \(reason)")
        }
        guard other.nodes.contains(message.to) else { return }
        let stranger = other.cluster.node(message.to).admission
        guard let reason = stranger.refusal(of: hello) else {
            return home.find(.correctness, "\(message.to) of the other cluster listens to \(message.from)")
        }
        let refusal = HandshakeRefusal(reason: reason, from: message.to)
        if dialler.isDismissed(by: refusal, proof: stranger.proof(to: message.from)) {
            home.find(.correctness, "\(message.from) ends on the word of a stranger: \(reason)")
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
