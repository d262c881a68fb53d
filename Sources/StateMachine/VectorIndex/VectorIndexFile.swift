import Glibc

/// The file format of a vector index.
///
/// The first `alignment` bytes hold the header. The sections follow, each starting at a multiple of `alignment` and
/// padded with zeros. Numbers are little-endian. The header contains a CRC32C of each section and ends with its own.
/// Any change to the format needs a new version. A file with another version is rejected, and the index is rebuilt from
/// the rows.
public enum VectorIndexFile {
    static let magic: UInt64 = 0x3158_4956_454D_454E  // "NEMEVIX1" as little-endian bytes
    static let version: UInt32 = 3
    static let alignment = 65_536
    static let headerBytes = 512

    /// The sections, in the order in which the file holds them.
    enum Section: Int, CaseIterable {
        case keys
        case levels
        case tombstones
        case upperStarts
        case upperLinks
        case links
        case codes
        case checksums
        case nextCopies
    }

    struct SectionExtent: Equatable {
        var offset: Int
        var bytes: Int
        var checksum: UInt32 = 0
    }

    struct Header: Equatable {
        var parameters: VectorIndexParameters
        var count: Int
        var linked: Int
        var removed: Int
        var upperLists: Int
        var entryWord: UInt64
        var coveredIndex: UInt64
        var sections: [SectionExtent] = []

        /// Returns the size that the section must have, given the header's counts.
        func bytes(of section: Section) -> Int {
            switch section {
            case .keys: count * 8
            case .levels, .tombstones: count
            case .upperStarts, .checksums, .nextCopies: count * 4
            case .upperLinks: upperLists * parameters.links * 4
            case .links: count * parameters.baseLinks * 4
            case .codes: count * parameters.dimension
            }
        }

        mutating func layOutSections() {
            var offset = VectorIndexFile.alignment
            sections = Section.allCases.map { section in
                let extent = SectionExtent(offset: offset, bytes: bytes(of: section))
                offset += VectorIndexFile.padded(extent.bytes)
                return extent
            }
        }

        var fileBytes: Int {
            guard let last = sections.last else { return VectorIndexFile.alignment }
            return last.offset + VectorIndexFile.padded(last.bytes)
        }
    }

    /// Returns the path of the file with the single-precision vectors of the index file at `path`.
    public static func vectorsPath(beside path: String) -> String { path + ".floats" }

    static func padded(_ bytes: Int) -> Int { (bytes + alignment - 1) / alignment * alignment }

    static func failure(_ doing: String, _ code: Int32 = errno) -> VectorIndexError {
        .system("\(doing): \(String(cString: strerror(code)))")
    }
}
