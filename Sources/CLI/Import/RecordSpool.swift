import ClusterTools
import Foundation
import JSON
import Posix

/// Holds the records of an export in a temporary file that has no name, while the rest of the export is read and checked.
final class RecordSpool {
    private static let batchBytes = 4 << 20

    private var file: UnsafeMutablePointer<FILE>?
    /// The size of each record in the file.
    private var sizes: [Int] = []
    private var readCount = 0

    var count: Int { sizes.count }

    deinit { if let file { fclose(file) } }

    func append(_ record: [UInt8], of path: String) throws(ToolError) {
        do { _ = try JSONValue.parse(record) } catch {
            throw ToolError("record \(count + 1) in \(path) is not valid JSON: \(error.reason); nothing was imported")
        }
        if file == nil {
            var name = Array((NSTemporaryDirectory() + "/mneme-import-XXXXXX").utf8CString)
            file = fdopen(mkstemp(&name), "w+")
            guard file != nil, unlink(name) == 0 else { throw Self.failure }
        }
        guard let file, fwrite(record, 1, record.count, file) == record.count else { throw Self.failure }
        sizes.append(record.count)
    }

    /// Returns the next records, or none at the end. Call it only after the last `append`.
    func next(limit: Int) throws(ToolError) -> [JSONValue] {
        guard let file else { return [] }
        guard readCount > 0 || fseek(file, 0, SEEK_SET) == 0 else { throw Self.failure }
        var records = [JSONValue]()
        var total = 0
        while readCount < count, records.count < limit, total < Self.batchBytes {
            var bytes = [UInt8](repeating: 0, count: sizes[readCount])
            guard fread(&bytes, 1, sizes[readCount], file) == bytes.count else { throw Self.failure }
            do { records.append(try JSONValue.parse(bytes)) } catch { throw Self.failure }
            readCount += 1
            total += bytes.count
        }
        return records
    }

    private static var failure: ToolError {
        ToolError(
            "cannot keep the records in a temporary file in \(NSTemporaryDirectory()): \(SystemText.error(errno)); "
                + "set TMPDIR to a directory with room for the export")
    }
}
