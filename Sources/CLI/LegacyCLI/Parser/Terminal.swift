import ClusterTools
import Foundation
import Posix

/// The terminal's width, and tables that fit it.
enum Terminal {
    /// The minimum width of a truncated column.
    private static let cellColumnsMin = 8

    /// The terminal's width, or nil if standard output is not a terminal.
    static var columns: Int? {
        guard SystemText.isTerminal(STDOUT_FILENO) else { return nil }
        var size = winsize()
        return ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 ? Int(size.ws_col) : 80
    }

    /// Formats a table with right-aligned numbers. The widest text column is truncated until the table fits.
    /// - Parameters:
    ///   - whole: titles of columns that are never truncated, because users copy from them.
    ///   - columns: the available width; nil disables truncation.
    static func table(_ titles: [String], _ rows: [[String]], whole: [String] = [], columns: Int?) -> String {
        var widths = titles.indices.map { index in ([titles] + rows).map { $0[index].count }.max() ?? 0 }
        let isNumber = titles.indices.map { index in rows.allSatisfy { Double($0[index]) != nil } }
        let cuttable = titles.indices.filter { !isNumber[$0] && !whole.contains(titles[$0]) }
        while let columns, widths.reduce(2 * (titles.count - 1), +) > columns,
            let widest = cuttable.max(by: { widths[$0] < widths[$1] }), widths[widest] > cellColumnsMin
        {
            widths[widest] -= 1
        }
        func cut(_ row: [String]) -> [String] { zip(row, widths).map { $0.count > $1 ? $0.prefix($1 - 1) + "…" : $0 } }
        var table = TextTable(zip(cut(titles), isNumber).map { ($0, $1 ? .right : .left) })
        for row in rows { table.add(cut(row)) }
        return table.text
    }
}
