/// The SQL with which apply reads JSON below feature level 16, so that released logs replay as they were recorded.
///
/// Its results depend on SQLite's version. This is the only file of the module that may name SQLite's JSON functions.
enum LegacyJSON {
    /// `json_extract` fails on a text that is not JSON.
    static let hasValidPayload = "json_valid(payload)"
    /// Whether a row of `memories` has the tag in the third parameter.
    static let hasTag = "EXISTS (SELECT 1 FROM json_each(memories.tags) WHERE json_each.value = ?3)"

    /// Returns a statement with SQLite's function in place of `member_text`.
    static func statement(_ sql: String) -> String {
        sql.contains("member_text(") ? sql.replacing("member_text(", with: "json_extract(") : sql
    }

    /// The same for an `UPDATE` of `pending` that ends with a condition, as a migration runs it.
    static func update(_ sql: String) -> String { statement("\(sql) AND \(hasValidPayload)") }
}

extension Database {
    /// The condition that `member_text` can read the payload of a row of `pending`.
    var hasReadablePayload: String { has(.portableJSON) ? "1" : LegacyJSON.hasValidPayload }
}
