import CPostgres
import Foundation

/// A checked libpq connection string. It has no description, because it may hold a password.
///
/// libpq quotes a malformed string in its error, and quotes the host, port, user and database when it cannot connect.
/// A string is therefore refused, without being quoted, if a part of its password could land in one of those.
package struct DatabaseAddress: Sendable, CustomReflectable {
    let text: String

    package init(_ text: String) throws(IndexError) {
        self.text = text.trimmingCharacters(in: .whitespacesAndNewlines)
        guard !Self.hasAmbiguousUser(self.text), let options = Self.options(in: self.text),
            options.allSatisfy(Self.isSafeToQuote)
        else {
            throw .permanent(
                """
                the address of PostgreSQL is malformed (it is not shown, because it may hold a password). Write \
                postgresql://USER@HOST:PORT/DATABASE or 'host=HOST dbname=DATABASE user=USER', and put the password \
                in PGPASSWORD or ~/.pgpass. Inside a URL, write @ as %40, / as %2F and % as %25
                """)
        }
    }

    package var customMirror: Mirror { Mirror(self, children: []) }

    /// Returns `message` without those command-line arguments that may hold a password.
    package static func redacting(_ arguments: [String], in message: String) -> String {
        let values = arguments.map { $0.hasPrefix("--") ? String($0.drop { $0 != "=" }.dropFirst()) : $0 }
        return values.filter { $0.contains("password") || ($0.contains(":") && $0.contains("@")) }
            .reduce(message) { $0.replacing($1, with: "(hidden)") }
    }

    /// libpq ends the user and password of a URL at the first `@`, and only if no `/` precedes it.
    private static func hasAmbiguousUser(_ text: String) -> Bool {
        guard let scheme = ["postgresql://", "postgres://"].first(where: text.hasPrefix) else { return false }
        let parts = text.utf8.dropFirst(scheme.count).split(separator: 0x40, omittingEmptySubsequences: false)
        return parts.count > 2 || (parts.count == 2 && parts[0].contains(UInt8(ascii: "/")))
    }

    private static func isSafeToQuote(_ name: String, _ value: String) -> Bool {
        if name == "port" { return value.allSatisfy { $0.isNumber || $0 == "," } }
        return name.hasSuffix("password") || !(value.lowercased().contains("password=") || value.contains("://"))
    }

    /// Returns the options that the string sets, or nil if libpq cannot parse it.
    static func options(in text: String) -> [(name: String, value: String)]? {
        guard let first = PQconninfoParse(text, nil) else { return nil }
        defer { PQconninfoFree(first) }
        var options = [(name: String, value: String)]()
        var option = first
        while let name = option.pointee.keyword {
            if let value = option.pointee.val { options.append((String(cString: name), String(cString: value))) }
            option += 1
        }
        return options
    }
}
