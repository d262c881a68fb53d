import ClusterTools
import Foundation
import Posix

/// The width of the terminal, and tables that fit into it.
enum Terminal {
    /// A column that is cut keeps at least so many characters.
    private static let cellColumnsMin = 8

    /// nil when standard output is no terminal.
    static var columns: Int? {
        guard SystemText.isTerminal(STDOUT_FILENO) else { return nil }
        var size = winsize()
        return ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0 ? Int(size.ws_col) : 80
    }

    /// Columns of numbers stand to the right. While the table is too wide, its widest column of text is cut.
    /// - Parameters:
    ///   - whole: titles of columns that are never cut, because people copy from them.
    ///   - columns: nil cuts nothing.
    static func table(_ titles: [String], _ rows: [[String]], whole: [String] = [], columns: Int?) -> String {
        var widths = titles.indices.map { place in ([titles] + rows).map { $0[place].count }.max() ?? 0 }
        let isNumber = titles.indices.map { place in rows.allSatisfy { Double($0[place]) != nil } }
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
