import JSON
import MnemeCrypto

/// The tensors of a safetensors file: eight bytes of header length, a JSON header, then the numbers.
///
/// Everything that the header claims is checked, so that a truncated or crafted file causes an error and never a
/// pointer outside the mapping.
struct ModelFile: Sendable {
    /// Far above a real header (11 KB for this model), far below what would hurt to parse.
    static let headerByteCountMax = 1 << 20
    static let byteCountMax = 1 << 31

    private struct Tensor {
        var type: String
        var shape: [Int]
        /// Where its numbers begin, and how many bytes they have. Checked: wholly inside the file.
        var offset: Int
        var byteCount: Int
    }

    private let file: MappedFile
    private let tensors: [String: Tensor]

    init(path: String) throws(EmbeddingError) {
        file = try MappedFile(path: path, byteCountMax: ModelFile.byteCountMax)
        let prefix = 8
        guard file.bytes.count >= prefix else {
            throw EmbeddingError(file: path, message: "is no safetensors file: shorter than \(prefix) bytes")
        }
        let claimed = UInt64(littleEndian: file.bytes.loadUnaligned(as: UInt64.self))
        guard claimed <= UInt64(ModelFile.headerByteCountMax), Int(claimed) <= file.bytes.count - prefix else {
            throw EmbeddingError(
                file: path,
                message: "is no safetensors file, or truncated: a header of \(claimed) bytes in \(file.bytes.count)")
        }
        let dataOffset = prefix + Int(claimed)
        let text = UnsafeRawBufferPointer(rebasing: file.bytes[prefix..<dataOffset])
        let parsed: JSONValue
        do {
            parsed = try JSONValue.parse(buffer: text.bindMemory(to: UInt8.self), depthMax: 8).get()
        } catch {
            throw EmbeddingError(file: path, message: "the header is no JSON: \(error)")
        }
        guard case .object(let header) = parsed else {
            throw EmbeddingError(file: path, message: "the header is no JSON object")
        }
        var tensors: [String: Tensor] = [:]
        // All of them, also those nobody will ask for: a file that ends early is refused wherever it was cut.
        for member in header.members where member.key != "__metadata__" {
            guard let tensor = ModelFile.checked(member.value, dataOffset: dataOffset, in: file.bytes.count) else {
                throw EmbeddingError(
                    file: path, message: "tensor `\(member.key)` lies outside the file: truncated or damaged")
            }
            tensors[member.key] = tensor
        }
        self.tensors = tensors
    }

    private static func checked(_ value: JSONValue, dataOffset: Int, in fileByteCount: Int) -> Tensor? {
        let offsets = (value["data_offsets"]?.arrayValue ?? []).map { $0.integerValue ?? -1 }
        let dataCount = fileByteCount - dataOffset
        // In this order nothing can overflow: both offsets are known to lie in the file before they are subtracted.
        guard offsets.count == 2, (0...dataCount).contains(offsets[0]), (offsets[0]...dataCount).contains(offsets[1]),
            let type = value["dtype"]?.stringValue, let shape = value["shape"]?.arrayValue
        else { return nil }
        return Tensor(
            type: type, shape: shape.map { $0.integerValue ?? -1 }, offset: dataOffset + offsets[0],
            byteCount: offsets[1] - offsets[0])
    }

    var path: String { file.path }

    /// Hashes the whole file, which reads all of it.
    func contentHash() -> String { SHA256Digest.hexadecimal(of: file.bytes) }

    /// The shape of a tensor; nil if the file has none of this name.
    func shape(of name: String) -> [Int]? { tensors[name]?.shape }

    /// A copy of the numbers of one tensor, row by row.
    func tensor(_ name: String, shape: [Int]) throws(EmbeddingError) -> [Float] {
        let source = try bytes(of: name, shape: shape)
        let count = source.count / MemoryLayout<Float>.stride
        return Array(unsafeUninitializedCapacity: count) { floats, initializedCount in
            UnsafeMutableRawBufferPointer(floats).copyMemory(from: source)
            initializedCount = count
        }
    }

    /// The numbers of one tensor in place, valid as long as this value or a copy of it is. They may lie at any address:
    /// not every program that writes such files pads the header.
    func bytes(of name: String, shape: [Int]) throws(EmbeddingError) -> UnsafeRawBufferPointer {
        guard let tensor = tensors[name] else { throw fault(name, "is missing") }
        guard tensor.type == "F32" else { throw fault(name, "is not of type F32 but \(tensor.type)") }
        guard tensor.shape == shape else { throw fault(name, "has shape \(tensor.shape) instead of \(shape)") }
        let byteCount = shape.reduce(MemoryLayout<Float>.stride, *)
        guard tensor.byteCount == byteCount else {
            throw fault(name, "has \(tensor.byteCount) bytes instead of \(byteCount)")
        }
        return UnsafeRawBufferPointer(rebasing: file.bytes[tensor.offset..<tensor.offset + byteCount])
    }

    private func fault(_ name: String, _ what: String) -> EmbeddingError {
        EmbeddingError(file: file.path, message: "tensor `\(name)` \(what)")
    }
}
