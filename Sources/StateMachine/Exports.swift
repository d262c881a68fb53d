// Times are part of the store's surface; they live in a target of their own, because clients and files have them too.

/// Signatures are shared with clients in the same way.
@_exported import MnemeCrypto
@_exported import TextFormats
