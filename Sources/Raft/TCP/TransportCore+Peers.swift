import NIOCore
import Raft
import TextFormats

/// Maintains the links to configured peers, to nodes that announced themselves, and to nodes that are leaving.
///
/// A removed node is not disconnected immediately. It must learn of its removal, and the leader may still need its
/// responses for a leadership transfer or a joint quorum.
extension TransportCore {
    func updatePeers(_ next: [NodeID: PeerAddress]) {
        peers = next
        reconcileLinks()
    }

    func updatePeers(following configuration: Configuration, seeds: [NodeID: PeerAddress]) {
        admission.newest = configuration
        var next = seeds.filter { !configuration.wasRemoved($0.key) }
        for member in configuration.members {
            guard !member.address.isEmpty else { continue }
            do throws(PeerAddressError) {
                next[member.id] = try PeerAddress(parsing: member.address)
            } catch {
                logger.error(
                    "a member has an invalid address", metadata: ["peer": "\(member.id)", "reason": "\(error)"])
            }
        }
        updatePeers(next)
    }

    func updateAdmission(_ committed: Configuration) {
        admission.configuration = committed
        for (node, current) in inbound
        where admission.refusal(of: node, incarnation: current.incarnation) == .otherDirectory {
            current.channel.close(promise: nil)
        }
        for link in links.values { link.recheckAdmission() }
        reconcileLinks()
    }

    /// Records the address that a node advertises in its hello.
    func learn(_ hello: Hello) {
        let node = hello.from
        if !hello.address.isEmpty {
            do throws(PeerAddressError) {
                let address = try PeerAddress(parsing: hello.address)
                if let known = peers[node] {
                    advertisedByPeers[node] =
                        address.mayReplace(known) && admission.trustsAddress(in: hello) ? address : nil
                } else if learned[node] != nil || learned.count < options.learnedPeersMax {
                    learned[node] = address
                }
            } catch {
                logger.warning(
                    "a node advertised an invalid address", metadata: ["peer": "\(node)", "reason": "\(error)"])
            }
        }
        reconcileLinks()
    }

    /// The peers that are reachable at their advertised address.
    var reachableAddresses: [NodeID: PeerAddress] {
        var found: [NodeID: PeerAddress] = [:]
        for (node, link) in links
        where link.statistics.isConnected && link.statistics.address == advertisedByPeers[node] {
            found[node] = advertisedByPeers[node]
        }
        return found
    }

    /// Reconciles the links with the peer list: dials new peers, redials moved ones, and schedules the closing of
    /// obsolete links.
    func reconcileLinks() {
        // Do not dial before the socket is listening. `start` calls this again with the latest peers.
        guard isListening else { return }
        for node in peers.keys { learned[node] = nil }
        advertisedByPeers = advertisedByPeers.filter { peers[$0.key] != nil }
        for (node, link) in links {
            guard let addresses = addresses(of: node), !link.adopt(addresses) else { continue }
            link.stop()?.close(promise: nil)
            links[node] = nil
        }
        for node in Array(peers.keys) + Array(learned.keys) where node != nodeID && links[node] == nil {
            guard let addresses = addresses(of: node) else { continue }
            let link = PeerLink(peer: node, addresses: addresses, core: self)
            link.statistics.isInboundConnected = inbound[node] != nil
            links[node] = link
            link.dial()
        }
        for node in Set(links.keys).union(inbound.keys).union(leaving.keys) {
            if shouldStayConnected(node) {
                leaving.removeValue(forKey: node)?.cancel()
            } else if leaving[node] == nil {
                let limit = TimeAmount.milliseconds(Int64(options.leavingMilliseconds))
                leaving[node] = eventLoop.assumeIsolated().scheduleTask(in: limit) { self.disconnect(node) }
            }
        }
        scheduleLinkCheck()
    }

    /// The peers with which this node cannot exchange messages, in ascending order.
    var disconnectedPeers: [NodeID] {
        links.values.filter { $0.liveness.isBroken($0.statistics) }.map(\.peer).sorted()
    }

    private func scheduleLinkCheck() {
        guard linkCheck == nil, !links.isEmpty else { return }
        let interval = TimeAmount.milliseconds(Int64(options.pingIntervalMilliseconds))
        linkCheck = eventLoop.assumeIsolated().scheduleTask(in: interval) {
            for link in self.links.values {
                link.liveness.check(link.statistics)
                link.ping()
            }
            self.linkCheck = nil
            self.scheduleLinkCheck()
        }
    }

    private func addresses(of node: NodeID) -> DialAddresses? {
        guard let configured = peers[node] else { return learned[node].map { DialAddresses(configured: $0) } }
        let known = moved[node, default: .left([])].replacing(configured)
        guard let usable = known ?? advertisedByPeers[node] else { return nil }
        return DialAddresses(named: named[node], configured: usable, advertised: advertisedByPeers[node])
    }

    /// Returns true for a configured peer, or for a node that has an inbound connection and has not been removed.
    private func shouldStayConnected(_ node: NodeID) -> Bool {
        if peers[node] != nil { return true }
        return inbound[node] != nil && !admission.configuration.wasRemoved(node)
    }

    private func disconnect(_ node: NodeID) {
        leaving[node] = nil
        learned[node] = nil
        links.removeValue(forKey: node)?.stop()?.close(promise: nil)
        inbound[node]?.channel.close(promise: nil)
    }
}
