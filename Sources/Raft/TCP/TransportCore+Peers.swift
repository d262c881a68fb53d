import NIOCore
import Raft
import TextFormats

/// Maintains the links to configured peers, to nodes that announced themselves, and to nodes that are leaving.
///
/// A removed node is not disconnected immediately. It must learn of its removal, and the leader may still need its
/// responses for a leadership transfer or a joint quorum.
extension TransportCore {
    func updatePeers(_ next: [NodeID: PeerAddress]) {
        addressBook.record.fallbacks = next
        reconcileLinks()
    }

    func updatePeers(following configuration: Configuration) {
        admission.newest = configuration
        addressBook.follow(configuration)
        reconcileLinks()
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
                if addressBook.peers.contains(node) {
                    addressBook.setAdvertised(admission.trustsAddress(in: hello) ? address : nil, of: node)
                } else if addressBook.strangers.subtracting([node]).count < options.learnedPeersMax {
                    addressBook.setAdvertised(address, of: node)
                }
            } catch {
                logger.warning(
                    "a node advertised an invalid address", metadata: ["peer": "\(node)", "reason": "\(error)"])
            }
        }
        reconcileLinks()
    }

    /// The address at which each connected peer has responded.
    var reachedAddresses: [NodeID: PeerAddress] {
        links.filter(\.value.statistics.isConnected).mapValues(\.statistics.address)
    }

    /// Reconciles the links with the peer list: dials new peers, redials moved ones, and schedules the closing of
    /// obsolete links.
    func reconcileLinks() {
        // Do not dial before the socket is listening. `start` calls this again with the latest peers.
        guard isListening else { return }
        for (node, link) in links {
            // A node that is leaving keeps its link, whereas a member without a usable address must not be dialled.
            let isKept = addressBook.addresses(of: node).map(link.adopt) ?? !addressBook.peers.contains(node)
            if isKept { continue }
            link.stop()?.close(promise: nil)
            links[node] = nil
        }
        for node in addressBook.peers.union(addressBook.strangers) where links[node] == nil {
            guard let addresses = addressBook.addresses(of: node) else { continue }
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

    /// Returns true for a configured peer, or for a node that has an inbound connection and has not been removed.
    private func shouldStayConnected(_ node: NodeID) -> Bool {
        if addressBook.peers.contains(node) { return true }
        return inbound[node] != nil && !admission.configuration.wasRemoved(node)
    }

    private func disconnect(_ node: NodeID) {
        leaving[node] = nil
        addressBook.setAdvertised(nil, of: node)
        links.removeValue(forKey: node)?.stop()?.close(promise: nil)
        inbound[node]?.channel.close(promise: nil)
    }
}
