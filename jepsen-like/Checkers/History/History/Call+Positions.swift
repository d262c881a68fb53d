/// The positions of a call's events in its history.
///
/// A finding refers to these positions, so each must exist in the history.
extension Call {
    /// The position of the invocation, followed by that of the completion if the outcome is known.
    var eventPositions: [Int] { completed == .max ? [invoked] : [invoked, completed] }
}
