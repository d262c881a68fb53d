// Re-exports the address types used in the transport's API. They live in `TextFormats` because requests contain
// addresses too.

@_exported import TextFormats
