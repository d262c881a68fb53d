import Glibc
import NIOCore
import TextFormats

/// The reason why the transport could not start. The messages include advice for the operator.
public enum TransportError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The cluster id is not 16 bytes long.
    case clusterIDLength(bytes: Int)
    /// An option is invalid.
    case invalidOption(String)
    /// `start` was called before.
    case alreadyStarted
    /// `stop` was called before or during `start`.
    case stopped
    case addressInUse(PeerAddress)
    case addressNotAvailable(PeerAddress)
    case notPermitted(PeerAddress)
    case cannotListen(PeerAddress, reason: String)

    public var description: String {
        switch self {
        case .clusterIDLength(let bytes): "the cluster id has \(bytes) bytes; it must have 16"
        case .invalidOption(let problem): "transport option \(problem)"
        case .alreadyStarted: "the transport has already been started"
        case .stopped: "the transport is stopped"
        case .addressInUse(let address):
            """
            cannot listen for peers on \(address): the address is in use, perhaps by another running node; stop that \
            process or choose another port
            """
        case .addressNotAvailable(let address):
            """
            cannot listen for peers on \(address): this machine has no such address. If its address has changed, start \
            with --advertise HOST:PORT, and the other nodes will learn it automatically. Behind NAT, set the listen \
            address with --raft-host
            """
        case .notPermitted(let address):
            "cannot listen for peers on \(address): not permitted; choose a port above 1023"
        case .cannotListen(let address, let reason): "cannot listen for peers on \(address): \(reason)"
        }
    }

    /// Whether the host name may be the cause, because it is not an address of this machine or cannot be resolved.
    public var isHostProblem: Bool {
        switch self {
        case .addressNotAvailable, .cannotListen: true
        default: false
        }
    }

    init(listening address: PeerAddress, failure: any Error) {
        switch (failure as? IOError)?.errnoCode {
        case EADDRINUSE: self = .addressInUse(address)
        case EADDRNOTAVAIL: self = .addressNotAvailable(address)
        case EACCES, EPERM: self = .notPermitted(address)
        default: self = .cannotListen(address, reason: String(describing: failure))
        }
    }
}
