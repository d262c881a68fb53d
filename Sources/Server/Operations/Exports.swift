// Requests and results are made of the store's own values, so a surface gets them with this module.

@_exported import Service
@_exported import StateMachine
