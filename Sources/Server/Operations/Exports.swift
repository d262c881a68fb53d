// Requests and results use the store's own types, so importing Operations also imports these modules.

@_exported import MnemeStore
@_exported import Service
