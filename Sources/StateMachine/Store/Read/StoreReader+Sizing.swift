/// Estimates for the warning about memory when the embedding model changes.
extension StoreReader {
    /// Estimates how many vectors the memories need, from the lengths of a sample. A passage begins about every 600
    /// bytes, and a memory has at most 16.
    public func estimatedVectorCount() throws(StoreError) -> Int {
        let sql = """
            SELECT CAST(coalesce(avg(min(16, 1 + bytes / 600)), 0) * (SELECT count(*) FROM memories) AS INTEGER)
            FROM (SELECT length(CAST(content AS BLOB)) AS bytes FROM memories ORDER BY id LIMIT 2000)
            """
        return Int(try database.integer(sql))
    }
}
