// Requests and results use the store's own types, so importing Operations also imports these modules.

@_exported import Service
@_exported import Store
