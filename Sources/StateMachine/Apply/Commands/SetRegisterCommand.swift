/// Writes one register, optionally as a compare-and-set on its version. A version is the log index of the write, so
/// versions never repeat.
public struct SetRegisterCommand: CommandDefinition {
    static let number: UInt8 = 6
    static let featureLevel = FeatureLevel.initial

    /// 1…512 bytes.
    public var key: String
    /// At most 65 536 bytes.
    public var value: [UInt8]
    /// nil: unconditional; 0: only if absent; else only if the row has exactly this version.
    public var expectedVersion: UInt64?
    public init(key: String, value: [UInt8], expectedVersion: UInt64? = nil) {
        self.key = key
        self.value = value
        self.expectedVersion = expectedVersion
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(key)
        writer.blob(value)
        writer.optional(expectedVersion) { $0.varint($1) }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        key = try reader.text("register key", max: CommandLimits.registerKeyBytesMax)
        guard !key.isEmpty else { throw reader.failure("register key: empty") }
        value = try reader.blob("register value", max: CommandLimits.registerValueBytesMax)
        expectedVersion = try reader.expectedVersion()
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.setRegister(self) }
}

extension ApplyContext {
    func setRegister(_ command: SetRegisterCommand) throws(StoreError) -> Outcome {
        let current = try register(command.key)
        if let expected = command.expectedVersion, expected != current?.version ?? 0 {
            return .registerConflict(version: current?.version ?? 0, value: current?.value ?? [])
        }
        let statement = current == nil ? statements.insertRegister : statements.updateRegister
        try statement.bind(1, command.key)
        try statement.bind(2, Int64(bitPattern: index))
        try statement.bind(3, command.value)
        try statement.run()
        digest.registerWritten(key: command.key, version: index, value: command.value)
        return .registerSet(version: index)
    }

    private func register(_ key: String) throws(StoreError) -> (version: UInt64, value: [UInt8])? {
        let statement = statements.registerByKey
        defer { statement.reset() }
        try statement.bind(1, key)
        return try statement.step() ? (UInt64(bitPattern: statement.int64(0)), statement.blob(1)) : nil
    }
}
