// Re-exports `LegacySync`, because `FederationOptions` exposes its `PeerURL`.

@_exported import LegacySync
