/// Where a call stands in its history.
///
/// A finding shows these positions beside the call, so each must exist in the history.
extension Call {
    /// The place where it began, and the one where it ended if anybody knows.
    var places: [Int] { completed == .max ? [invoked] : [invoked, completed] }
}
