import JSON
import MnemeCrypto

/// The tensors of a safetensors file, which consists of an eight-byte header length, a JSON header and the tensor data.
///
/// Every value in the header is validated, so that a truncated or crafted file causes an error and never a pointer
/// outside the mapping.
struct ModelFile: @unchecked Sendable {
    // Sendable: every property is `let`, and the bytes are read-only and live at least as long as `file`.

    /// The header size limit: far above a real header (11 KB for the default model), but still cheap to parse.
    static let headerByteCountMax = 1 << 20
    static let byteCountMax = 1 << 31

    private struct Tensor {
        var type: String
        var shape: [Int]
        /// The offset and size of the tensor's data, validated to lie entirely inside the file.
        var offset: Int
        var byteCount: Int
    }

    let path: String
    /// Nil if the bytes are part of the executable.
    private let file: MappedFile?
    private let bytes: UnsafeRawBufferPointer
    private let tensors: [String: Tensor]

    init(path: String) throws(EmbeddingError) {
        let file = try MappedFile(path: path, byteCountMax: ModelFile.byteCountMax)
        try self.init(path: path, bytes: file.bytes, file: file)
    }

    init(name: String, staticBytes: UnsafeRawBufferPointer) throws(EmbeddingError) {
        try self.init(path: name, bytes: staticBytes, file: nil)
    }

    private init(path: String, bytes: UnsafeRawBufferPointer, file: MappedFile?) throws(EmbeddingError) {
        self.path = path
        self.bytes = bytes
        self.file = file
        let prefix = 8
        guard bytes.count >= prefix else {
            throw EmbeddingError(file: path, message: "is not a safetensors file: shorter than \(prefix) bytes")
        }
        let claimed = UInt64(littleEndian: bytes.loadUnaligned(as: UInt64.self))
        guard claimed <= UInt64(ModelFile.headerByteCountMax), Int(claimed) <= bytes.count - prefix else {
            throw EmbeddingError(
                file: path,
                message:
                    """
                    is not a safetensors file, or is truncated: it declares a header of \(claimed) bytes but has \
                    \(bytes.count) bytes
                    """
            )
        }
        let dataOffset = prefix + Int(claimed)
        let text = UnsafeRawBufferPointer(rebasing: bytes[prefix..<dataOffset])
        let parsed: JSONValue
        do {
            parsed = try JSONValue.parse(buffer: text.bindMemory(to: UInt8.self), depthMax: 8).get()
        } catch {
            throw EmbeddingError(file: path, message: "the header is not valid JSON: \(error)")
        }
        guard case .object(let header) = parsed else {
            throw EmbeddingError(file: path, message: "the header is not a JSON object")
        }
        var tensors: [String: Tensor] = [:]
        // Validate unused tensors too, so that a file is rejected wherever it was truncated.
        for member in header.members where member.key != "__metadata__" {
            guard let tensor = ModelFile.checked(member.value, dataOffset: dataOffset, in: bytes.count) else {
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
        // This order prevents overflow: both offsets are checked to lie in the file before they are subtracted.
        guard offsets.count == 2, (0...dataCount).contains(offsets[0]), (offsets[0]...dataCount).contains(offsets[1]),
            let type = value["dtype"]?.stringValue, let shape = value["shape"]?.arrayValue
        else { return nil }
        return Tensor(
            type: type, shape: shape.map { $0.integerValue ?? -1 }, offset: dataOffset + offsets[0],
            byteCount: offsets[1] - offsets[0])
    }

    /// Hashes the whole file, which reads all of it.
    func contentHash() -> String { SHA256Digest.hexadecimal(of: bytes) }

    /// Returns the shape of a tensor, or nil if the file has no tensor of this name.
    func shape(of name: String) -> [Int]? { tensors[name]?.shape }

    /// Returns a copy of one tensor's values, in row-major order.
    func tensor(_ name: String, shape: [Int]) throws(EmbeddingError) -> [Float] {
        let source = try data(of: name, shape: shape)
        let count = source.count / MemoryLayout<Float>.stride
        return Array(unsafeUninitializedCapacity: count) { floats, initializedCount in
            UnsafeMutableRawBufferPointer(floats).copyMemory(from: source)
            initializedCount = count
        }
    }

    /// Returns the values of a tensor of 16-bit floats, in row-major order.
    func tensorOfHalves(_ name: String, shape: [Int]) throws(EmbeddingError) -> [Float] {
        let size = MemoryLayout<Float16>.stride
        let source = try data(of: name, type: "F16", valueSize: size, shape: shape)
        return stride(from: 0, to: source.count, by: size).map {
            Float(source.loadUnaligned(fromByteOffset: $0, as: Float16.self))
        }
    }

    /// Returns one tensor's data in place, valid as long as this value or a copy of it lives. The data may be
    /// unaligned, because not every writer of such files pads the header.
    func data(
        of name: String, type: String = "F32", valueSize: Int = MemoryLayout<Float>.stride, shape: [Int]
    ) throws(EmbeddingError) -> UnsafeRawBufferPointer {
        guard let tensor = tensors[name] else { throw fault(name, "is missing") }
        guard tensor.type == type else { throw fault(name, "has type \(tensor.type) instead of \(type)") }
        guard tensor.shape == shape else { throw fault(name, "has shape \(tensor.shape) instead of \(shape)") }
        let byteCount = shape.reduce(valueSize, *)
        guard tensor.byteCount == byteCount else {
            throw fault(name, "has \(tensor.byteCount) bytes instead of \(byteCount)")
        }
        return UnsafeRawBufferPointer(rebasing: bytes[tensor.offset..<tensor.offset + byteCount])
    }

    private func fault(_ name: String, _ problem: String) -> EmbeddingError {
        EmbeddingError(file: path, message: "tensor `\(name)` \(problem)")
    }
}
