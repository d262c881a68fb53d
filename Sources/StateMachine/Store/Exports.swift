// Re-exports the commands and the model, which the store's API takes and returns.
@_exported import StateMachine
