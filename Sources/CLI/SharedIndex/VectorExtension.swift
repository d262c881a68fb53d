/// Whether a connection can use pgvector.
struct VectorExtension {
    /// The first version with iterative scans, without which a filtered search silently returns too few rows.
    private static let versionMin = [0, 8, 0]
    private static let versionAdvised = [0, 8, 4]

    private(set) var isUsable = false
    /// What the operator should do, if anything.
    private(set) var advice: String?
    private var mayCreate: Bool

    /// Looks for the extension.
    /// - Parameter creates: Whether to create it if the server has its files.
    init(_ database: Database, creates: Bool = false) throws(IndexError) {
        mayCreate = creates
        try refresh(database)
    }

    /// Looks again unless it was found, and adds its schema to the connection's search path.
    mutating func refresh(_ database: Database) throws(IndexError) {
        guard !isUsable else { return }
        let found = try database.run(
            """
            SELECT installed_version, extnamespace::regnamespace, has_schema_privilege(extnamespace, 'USAGE')
            FROM pg_available_extensions LEFT JOIN pg_extension ON extname = name WHERE name = 'vector'
            """)
        guard let row = found.rows.first else {
            return disable("pgvector is not installed on the PostgreSQL server; install 0.8 or later")
        }
        guard !row[0].isEmpty else { return try create(database) }
        let version = row[0].split(separator: ".").compactMap { Int($0) }
        if version.lexicographicallyPrecedes(Self.versionMin) {
            return disable("pgvector \(row[0]) is too old; install 0.8 or later and run: ALTER EXTENSION vector UPDATE")
        }
        guard row.bool(2) else { return disable("pgvector is in the schema \(row[1]); grant this role USAGE on it") }
        try database.run(
            "SELECT set_config('search_path', concat_ws(',', nullif(current_setting('search_path'), ''), $1::text), false)",
            row[1])
        isUsable = true
        advice =
            version.lexicographicallyPrecedes(Self.versionAdvised)
            ? "VACUUM can damage the HNSW indexes of pgvector \(row[0]); upgrade to 0.8.4 or later" : nil
    }

    private mutating func create(_ database: Database) throws(IndexError) {
        disable("pgvector is not enabled in this database; as a superuser, run: CREATE EXTENSION vector")
        guard exchange(&mayCreate, with: false) else { return }
        do {
            try database.run("CREATE EXTENSION IF NOT EXISTS vector SCHEMA public")
        } catch {
            // The role lacks the right, or another instance was faster. The advice above covers the first case.
            guard error.sqlState != nil else { throw error }
        }
        try refresh(database)
    }

    private mutating func disable(_ reason: String) { advice = "vectors are not indexed, because \(reason)" }
}
