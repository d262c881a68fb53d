import APICodec
import JSON
import Operations

/// The JSON encoding of the `tls` field of the node status.
extension TransportReport {
    var document: JSONValue {
        let shown = certificates.map { certificate -> JSONValue in
            [
                "days_left": .integer(certificate.daysLeft), "expires_at": .string(certificate.expiresAt),
                "fingerprint": .string(hexadecimal(certificate.fingerprint)), "use": .string(certificate.use),
            ]
        }
        let callers = plainClients.sorted { $0.key < $1.key }.map { client -> JSONValue in
            ["address": .string(client.key), "seconds_ago": .integer(client.value)]
        }
        let peers: [JSONValue] = plainNodes.map { .number($0) }
        return [
            "certificates": .array(shown), "clients": .string(clients.rawValue), "nodes": .string(nodes.rawValue),
            "plain_clients": .array(callers), "plain_nodes": .array(peers), "problems": .strings(problems),
        ]
    }
}
