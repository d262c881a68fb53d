/// Binary search in a sorted collection.
extension RandomAccessCollection where Index == Int {
    /// Returns the index of the first element for which `isBefore` is false. It must be true for a prefix only.
    func partitionPoint(_ isBefore: (Element) -> Bool) -> Int {
        var low = startIndex
        var high = endIndex
        while low < high {
            let middle = (low + high) / 2
            if isBefore(self[middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
