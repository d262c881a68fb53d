// Re-exports the timestamp and signature types that appear in the store's API. They are in separate targets because
// clients and file formats use them too.
@_exported import MnemeCrypto
@_exported import TextFormats
