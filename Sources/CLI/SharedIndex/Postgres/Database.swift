import CPostgres
import Foundation

/// One connection to PostgreSQL. Its calls block, and it closes when it is released.
package final class Database {
    struct Result {
        var rows: [Row] = []
        /// The number of rows that the statement wrote or returned.
        var count = 0
    }

    static let applicationName = "mneme-index"
    /// The other clients of a busy pool can hide its mode from a single test.
    private static let sharingTestCount = 8

    private let address: DatabaseAddress
    private var handle: OpaquePointer
    /// How long the server may be silent before a second connection asks what it is doing.
    private var silenceMilliseconds: Int32 = 10_000
    /// The id of the server's process. Nil for a probe, which is never probed itself.
    private var backend: Int?
    /// A pool gives its clients process ids of its own.
    private var isPooled: Bool { backend.map { $0 != PQbackendPID(handle) } ?? false }

    /// Connects, and checks that the database can hold any text and that the session is not shared.
    /// - Parameter writes: Whether to pass over the standbys among the address's hosts.
    package init(_ address: DatabaseAddress, writes: Bool = true) throws(IndexError) {
        self.address = address
        handle = try Self.connect([("dbname", address.text)])
        // The server is asked first, because libpq trusts the state in a pool's greeting, which may be outdated.
        if writes, try run("SHOW transaction_read_only").rows.first?[0] == "on" {
            let primary = try Self.connect([("target_session_attrs", "read-write"), ("dbname", address.text)])
            PQfinish(exchange(&handle, with: primary))
        }
        backend = try currentBackend()
        if isPooled, try sharesSession() {
            throw .permanent(
                "the address leads to a pool in transaction or statement mode, whose other clients would inherit this "
                    + "program's settings and locks; connect directly, or through a pool in session mode")
        }
        let encoding = PQparameterStatus(handle, "server_encoding").map { String(cString: $0) } ?? "unknown"
        guard encoding == "UTF8" else {
            throw .permanent(
                "the database has the encoding \(encoding), which cannot hold every text; use one that was made with: "
                    + "createdb --encoding UTF8 --template template0 NAME")
        }
        // Not every version of PostgreSQL has all of these timeouts.
        try run(
            """
            SELECT set_config(name, '0', false) FROM pg_settings
            WHERE name IN ('statement_timeout', 'transaction_timeout', 'idle_session_timeout');
            SET default_transaction_isolation = 'read committed'; SET timezone = 'UTC'; SET lock_timeout = '5s';
            SET idle_in_transaction_session_timeout = '10s'; SET jit = off
            """)
    }

    /// Opens a second connection to the same server, although the address may name several.
    private init(probing other: Database) throws(IndexError) {
        let server = [
            ("dbname", other.address.text), ("host", String(cString: PQhost(other.handle))),
            ("hostaddr", String(cString: PQhostaddr(other.handle))), ("port", String(cString: PQport(other.handle))),
            ("target_session_attrs", "any"),
        ]
        address = other.address
        handle = try Self.connect(server)
    }

    /// - Parameter server: Its `dbname` expands to an address, which overrides only the options before it.
    private static func connect(_ server: [(String, String)]) throws(IndexError) -> OpaquePointer {
        let defaults = [
            ("connect_timeout", "10"), ("keepalives_idle", "10"), ("keepalives_interval", "5"),
            ("keepalives_count", "3"),
        ]
        let options = defaults + server + [("client_encoding", "UTF8"), ("application_name", applicationName)]
        let opened = Self.withCStrings(options.map(\.0)) { names in
            Self.withCStrings(options.map(\.1)) { PQconnectdbParams(names, $0, 1) }
        }
        guard let opened, PQstatus(opened) == CONNECTION_OK, PQsetnonblocking(opened, 1) == 0 else {
            defer { PQfinish(opened) }
            throw IndexError("cannot connect to PostgreSQL: \(Self.lastError(of: opened))")
        }
        // libpq would print notices unescaped.
        PQsetNoticeProcessor(opened, { _, _ in }, nil)
        return opened
    }

    deinit { PQfinish(handle) }

    /// Runs one statement with parameters, or several without, and returns the result of the last.
    @discardableResult
    func run(_ sql: String, _ parameters: any Parameter...) throws(IndexError) -> Result {
        try run(sql, with: parameters)
    }

    @discardableResult
    func run(_ sql: String, with parameters: [any Parameter]) throws(IndexError) -> Result {
        let sent = Self.withCStrings(parameters.map(\.sqlText)) { values in
            parameters.isEmpty
                ? PQsendQuery(handle, sql)
                : PQsendQueryParams(handle, sql, Int32(parameters.count), nil, values, nil, nil, 0)
        }
        guard sent == 1 else { throw lostConnection }
        while PQflush(handle) == 1 { try wait(for: POLLIN | POLLOUT) }
        var (last, failure): (Result, IndexError?) = (Result(), nil)
        while true {
            do {
                while PQisBusy(handle) == 1 { try wait(for: POLLIN) }
            } catch {
                throw failure ?? error
            }
            guard let result = PQgetResult(handle) else { break }
            failure = failure ?? self.failure(in: result)
            last = Self.decode(result)
            PQclear(result)
        }
        if let failure { throw failure }
        return last
    }

    /// Runs `body` in a transaction. After an error the connection must be discarded, which rolls back.
    func transaction<Value>(_ body: () throws(IndexError) -> Value) throws(IndexError) -> Value {
        // A commit need not be durable, because a position is lost together with its rows.
        try run("BEGIN; SET LOCAL synchronous_commit = off; SET CONSTRAINTS ALL IMMEDIATE")
        let value = try body()
        try run("COMMIT")
        return value
    }

    /// Ends this program's sessions that hold locks while their client is silent. PostgreSQL's timeout for idle
    /// transactions does not cover a client that was paused in the middle of sending a statement.
    func endStalledSessions() throws(IndexError) {
        try run(
            """
            SELECT pg_terminate_backend(pid) FROM pg_stat_activity
            WHERE application_name = $1 AND usename = current_user AND datname = current_database()
                AND wait_event_type = 'Client' AND backend_xid IS NOT NULL AND state_change < now() - interval '10s'
            """, Self.applicationName)
    }

    private func currentBackend() throws(IndexError) -> Int? {
        try run("SELECT pg_backend_pid()").rows.first?.integer(0)
    }

    /// Whether the pool moves this client to another server process, or lends this one's process to another client.
    private func sharesSession() throws(IndexError) -> Bool {
        // A full pool in session mode refuses a second client, or lets it wait.
        var other = try? Database(probing: self)
        other?.silenceMilliseconds = 500
        for _ in 0..<Self.sharingTestCount {
            guard try currentBackend() == backend else { return true }
            // The test goes on with the first connection alone.
            do { if try other?.currentBackend() == backend { return true } } catch { other = nil }
        }
        return false
    }

    /// Waits for the socket. A statement may take hours, so only a server that is not working on it counts as hung.
    private func wait(for events: Int32) throws(IndexError) {
        var socket = pollfd(fd: PQsocket(handle), events: Int16(events), revents: 0)
        guard socket.fd >= 0 else { throw lostConnection }
        if poll(&socket, 1, silenceMilliseconds) == 0, !isServerWorking, poll(&socket, 1, 1_000) == 0 {
            throw IndexError("the connection to PostgreSQL hangs: no response for \(silenceMilliseconds / 1000) s")
        }
        guard PQconsumeInput(handle) == 1 else { throw lostConnection }
    }

    private var isServerWorking: Bool {
        // A server that cannot be reached counts as hung, which the caller reports.
        guard let backend, let probe = try? Database(probing: self) else { return false }
        let sql = "SELECT FROM pg_stat_activity WHERE pid = $1 AND wait_event_type IS DISTINCT FROM 'Client'"
        // A full pool lets the probe wait, which says nothing about the server.
        do { return try probe.run(sql, backend).count == 1 } catch { return isPooled && error.sqlState == nil }
    }

    private var lostConnection: IndexError {
        IndexError("lost the connection to PostgreSQL: \(Self.lastError(of: handle))")
    }

    /// Leaves out the error's detail and context, which quote whole rows.
    private func failure(in result: OpaquePointer) -> IndexError? {
        guard PQresultStatus(result) == PGRES_FATAL_ERROR else { return nil }
        func field(_ code: Unicode.Scalar) -> String? {
            PQresultErrorField(result, Int32(code.value)).map { String(cString: $0) }
        }
        guard let state = field("C"), let message = field("M") else { return lostConnection }
        var error = IndexError("PostgreSQL: \(message) (SQLSTATE \(state))")
        error.sqlState = state
        return error
    }

    private static func decode(_ result: OpaquePointer) -> Result {
        let rows = (0..<PQntuples(result)).map { row in
            Row(
                values: (0..<PQnfields(result)).map { column in
                    PQgetisnull(result, row, column) == 1 ? nil : String(cString: PQgetvalue(result, row, column))
                })
        }
        return Result(rows: rows, count: Int(String(cString: PQcmdTuples(result))) ?? 0)
    }

    private static func lastError(of handle: OpaquePointer?) -> String {
        String(cString: PQerrorMessage(handle)).split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }

    /// Passes the texts as a null-terminated array of C strings.
    private static func withCStrings<Value>(_ texts: [String?], _ body: ([UnsafePointer<CChar>?]) -> Value) -> Value {
        let copies: [UnsafeMutablePointer<CChar>?] = texts.map { text in text.flatMap { strdup($0) } }
        defer { for copy in copies { free(copy) } }
        return body(copies.map { UnsafePointer($0) } + [nil])
    }
}
