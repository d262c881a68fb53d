// Re-exports `RaftCore`, whose types appear throughout this module's API.

@_exported import RaftCore

/// An unambiguous name for `Message` in other modules.
public typealias RaftMessage = Message
