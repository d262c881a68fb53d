import CZlib
import Foundation
import Import
import Posix

/// Reads the files of a ZIP archive as streams, without unpacking it.
///
/// This type reads the archive's directory, including the 64-bit form, and zlib does the decompression. The names of
/// entries are only labels: nothing is ever written under them.
final class ZipArchive {
    struct Entry {
        var name: String
        fileprivate var isEncrypted: Bool
        fileprivate var method: Int
        fileprivate var checksum: Int
        fileprivate var size: Int
        fileprivate var packedSize: Int
        fileprivate var offset: Int
    }

    private static let directoryBytesMax = 256 << 20
    /// The value of a 32-bit field whose real value is in the entry's ZIP64 field.
    private static let overflow = 0xFFFF_FFFF

    private let file: OpenFile
    private let path: String

    /// - Parameter path: the name of the archive in messages.
    init(_ file: OpenFile, path: String) {
        self.file = file
        self.path = path
    }

    func entries() throws(ToolError) -> [Entry] {
        let directory = try directory()
        var entries: [Entry] = []
        var start = 0
        while start + 46 <= directory.count, directory.number(start, 4) == 0x0201_4B50 {
            let nameEnd = start + 46 + directory.number(start + 28, 2)
            let extraEnd = nameEnd + directory.number(start + 30, 2)
            guard extraEnd <= directory.count else { throw damage }
            var entry = Entry(
                name: String(decoding: directory[(start + 46)..<nameEnd], as: UTF8.self).replacing("\\", with: "/"),
                isEncrypted: directory[start + 8] & 1 != 0, method: directory.number(start + 10, 2),
                checksum: directory.number(start + 16, 4), size: directory.number(start + 24, 4),
                packedSize: directory.number(start + 20, 4), offset: directory.number(start + 42, 4))
            try widen(&entry, from: Array(directory[nameEnd..<extraEnd]))
            if !entry.name.hasSuffix("/") { entries.append(entry) }
            start = extraEnd + directory.number(start + 32, 2)
        }
        guard start == directory.count else { throw damage }
        return entries
    }

    /// Opens an entry. Its stream fails at the end if the length or the checksum is wrong.
    func open(_ entry: Entry) throws(ToolError) -> ByteStream {
        guard !entry.isEncrypted, entry.method == 0 || entry.method == Z_DEFLATED else {
            throw ToolError("\(path) is encrypted or uses an unusual compression: unpack it and give the folder")
        }
        let header = try bytes(at: entry.offset, count: 30)
        guard header.number(0, 4) == 0x0403_4B50 else { throw damage }
        var position = entry.offset + 30 + header.number(26, 2) + header.number(28, 2)
        let end = position + entry.packedSize
        let packed = ByteStream { () throws(ToolError) in
            guard position < end else { return nil }
            let chunk = try self.bytes(at: position, count: min(end - position, ByteStream.chunkBytes))
            position += chunk.count
            return chunk
        }
        let plain = entry.method == 0 ? packed : ByteStream(next: try Inflater(packed, failure: damage).next)
        var size = 0
        var checksum = uLong(0)
        return ByteStream { () throws(ToolError) in
            guard let chunk = try plain.next() else {
                guard size == entry.size, checksum == entry.checksum else { throw self.damage }
                return nil
            }
            size += chunk.count
            checksum = crc32(checksum, chunk, uInt(chunk.count))
            guard size <= entry.size else { throw self.damage }
            return chunk
        }
    }

    private var damage: ToolError {
        ToolError(
            "\(path) is an incomplete or damaged ZIP archive: download it again, or unpack it and give the folder")
    }

    /// Finds the central directory through the end record, which a comment of up to 64 KiB may follow.
    private func directory() throws(ToolError) -> [UInt8] {
        let tailStart = max(0, file.size - 66_000)
        let tail = try bytes(at: tailStart, count: file.size - tailStart)
        let starts = stride(from: tail.count - 22, through: 0, by: -1)
        guard let end = starts.first(where: { tail.number($0, 4) == 0x0605_4B50 }) else { throw damage }
        var size = tail.number(end + 12, 4)
        var offset = tail.number(end + 16, 4)
        if end >= 20, tail.number(end - 20, 4) == 0x0706_4B50 {
            let wide = try bytes(at: tail.number(end - 12, 8), count: 56)
            guard wide.number(0, 4) == 0x0606_4B50 else { throw damage }
            size = wide.number(40, 8)
            offset = wide.number(48, 8)
        }
        guard size <= Self.directoryBytesMax else { throw damage }
        return try bytes(at: offset, count: size)
    }

    /// Replaces the fields that overflowed with the values of the ZIP64 field, which lists only those.
    private func widen(_ entry: inout Entry, from extra: [UInt8]) throws(ToolError) {
        var start = 0
        while start + 4 <= extra.count, extra.number(start, 2) != 1 { start += 4 + extra.number(start + 2, 2) }
        start += 4
        for field in [\Entry.size, \.packedSize, \.offset] where entry[keyPath: field] == Self.overflow {
            guard start + 8 <= extra.count else { throw damage }
            entry[keyPath: field] = extra.number(start, 8)
            start += 8
        }
    }

    private func bytes(at offset: Int, count: Int) throws(ToolError) -> [UInt8] {
        guard offset + count <= file.size else { throw damage }
        var bytes = [UInt8](repeating: 0, count: count)
        let countRead = pread(file.descriptor, &bytes, count, off_t(offset))
        guard countRead == count else { throw countRead < 0 ? ToolError("read \(path)", errno: errno) : damage }
        return bytes
    }
}

/// Decompresses a raw DEFLATE stream with zlib.
private final class Inflater {
    /// zlib keeps the address of its state, so the state must not move.
    private let state = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    private let source: ByteStream
    private let failure: ToolError
    private var input: ArraySlice<UInt8> = []
    private var status = Z_OK

    init(_ source: ByteStream, failure: ToolError) throws(ToolError) {
        self.source = source
        self.failure = failure
        state.initialize(to: z_stream())
        guard inflateInit2_(state, -MAX_WBITS, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK else {
            throw ToolError("cannot start zlib: there is not enough memory")
        }
    }

    deinit {
        inflateEnd(state)
        state.deallocate()
    }

    func next() throws(ToolError) -> [UInt8]? {
        var output = [UInt8](repeating: 0, count: ByteStream.chunkBytes)
        while status != Z_STREAM_END {
            if input.isEmpty { input = try source.next()?[...] ?? [] }
            status = input.withUnsafeMutableBufferPointer { input in
                output.withUnsafeMutableBufferPointer { output in
                    state.pointee.next_in = input.baseAddress
                    state.pointee.avail_in = uInt(input.count)
                    state.pointee.next_out = output.baseAddress
                    state.pointee.avail_out = uInt(output.count)
                    return inflate(state, Z_NO_FLUSH)
                }
            }
            guard status == Z_OK || status == Z_STREAM_END else { throw failure }
            input = input.suffix(Int(state.pointee.avail_in))
            let count = output.count - Int(state.pointee.avail_out)
            if count > 0 { return Array(output[..<count]) }
        }
        return nil
    }
}

extension [UInt8] {
    /// Reads a little-endian number. It is capped, so that sums of damaged fields cannot overflow.
    fileprivate func number(_ start: Int, _ width: Int) -> Int {
        Int(Swift.min(self[start..<(start + width)].reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }, 1 << 60))
    }
}
