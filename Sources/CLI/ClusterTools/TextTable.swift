import JSON

/// A plain-text table with aligned columns.
///
/// Each column is as wide as its widest cell, so nothing is wrapped or truncated. Cells are escaped, so each row is one
/// line.
public struct TextTable: Sendable {
    /// The side of its column that a cell is aligned to.
    public enum Alignment: Sendable { case left, right }

    private let columns: [(title: String, alignment: Alignment)]
    private var rows: [[String]] = []

    public init(_ columns: [(title: String, alignment: Alignment)]) { self.columns = columns }

    /// Appends a row, which must have one cell per column.
    public mutating func add(_ cells: [String]) {
        precondition(cells.count == columns.count, "a row needs one cell per column")
        rows.append(cells.map(\.escapedLine))
    }

    public var text: String {
        let titles = columns.map(\.title)
        let widths = columns.indices.map { column in
            ([titles] + rows).map { $0[column].count }.max() ?? 0
        }
        return ([titles] + rows).map { row in
            let cells = columns.indices.map { column in
                switch columns[column].alignment {
                case .left: row[column].rightPadded(to: widths[column])
                case .right: row[column].leftPadded(to: widths[column])
                }
            }
            return TextTable.trimmed(cells.joined(separator: "  "))
        }.joined(separator: "\n")
    }

    private static func trimmed(_ line: String) -> String {
        var line = line
        while line.last == " " { line.removeLast() }
        return line
    }
}
