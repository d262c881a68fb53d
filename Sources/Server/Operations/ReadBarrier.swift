/// Waits until a read of this node's state has a consistency level.
struct ReadBarrier: Sendable {
    let service: any MemoryService
    let options: OperationOptions

    @discardableResult
    func callAsFunction(_ consistency: Consistency, _ caller: Caller) async throws(OperationError) -> StateStamp {
        do throws(ServiceError) {
            let stamp = try await service.readBarrier(
                consistency,
                timeoutMilliseconds: caller.milliseconds(
                    atMost: min(options.readTimeoutMilliseconds, caller.waitMillisecondsMax)))
            return StateStamp(
                appliedIndex: stamp.appliedIndex, isStale: consistency.isStale, ageMilliseconds: stamp.ageMilliseconds)
        } catch {
            throw OperationError(error, during: "read barrier", logger: options.logger)
        }
    }
}
