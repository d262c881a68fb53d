// `PeerURL` is part of `FederationOptions`.

@_exported import LegacySync
