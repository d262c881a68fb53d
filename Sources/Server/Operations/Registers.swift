/// Operations on registers, which are small values with compare-and-set.
extension MemoryOperations {
    private static let registerKeyBytesMax = 512
    private static let registerValueBytesMax = 65_536

    /// Reads a register's value and version.
    public func register(
        _ key: String, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(version: UInt64, value: [UInt8])> {
        try Self.checkRegister(key: key, valueBytes: 0)
        try fleetView.requireRoot(caller)
        if caller.readableNamespaces != nil { try caller.authorize(.read, in: Permit.namespace(ofRegister: key)) }
        let found = try await query("register", caller, isBrief: true) { (reader, _) throws(StoreError) in
            try reader.register(key)
        }
        guard let row = found.value else { throw .notFound(at: found.stamp) }
        return found.with(row)
    }

    /// Sets a register, optionally with compare-and-set.
    /// - Parameter expectedVersion: The required current version. Zero requires that the register is absent. Nil sets
    ///   it unconditionally.
    /// - Returns: Whether the register was set, and its current version.
    public func setRegister(
        _ key: String, to value: [UInt8], expectedVersion: UInt64?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(isSet: Bool, version: UInt64)> {
        try Self.checkRegister(key: key, valueBytes: value.count)
        try fleetView.requireRoot(caller)
        let command = SetRegisterCommand(key: key, value: value, expectedVersion: expectedVersion)
        let committed = try await submit(.setRegister(command), caller, at: now())
        switch committed.outcome {
        case .registerSet(let version): return committed.with((true, version))
        case .registerConflict(let version, _): return committed.with((false, version))
        default: throw refusal(committed)
        }
    }

    /// Validates the size of a register key and value. The HTTP route calls this directly when a body was too large to
    /// buffer.
    public static func checkRegister(key: String, valueBytes: Int) throws(OperationError) {
        guard (1...registerKeyBytesMax).contains(key.utf8.count) else {
            throw .invalid("register key must be 1 to \(registerKeyBytesMax) bytes")
        }
        guard valueBytes <= registerValueBytesMax else {
            throw OperationError(.tooLarge("register value exceeds \(registerValueBytesMax) bytes"))
        }
    }
}
