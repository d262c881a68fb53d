import Foundation
import PowerLoss
import ShimState

/// Controls the preload libraries that inject disk and clock faults into the nodes.
///
/// Do not use them with statically linked programs, which would silently run without any faults.
public struct Shims: Sendable {
    private let diskLibrary: String
    private let clockLibrary: String
    private let directory: String
    private let isLoaded: Bool

    /// - Parameters:
    ///   - libraries: The directory that contains both libraries, which is that of the harness executable.
    ///   - directory: The directory for the shims' state. It must be on the same file system as the nodes' data.
    ///   - isLoaded: Pass false to skip preloading, which tests that the harness notices.
    /// - Throws: If a library is missing.
    public init(libraries: String, directory: String, isLoaded: Bool = true) throws(HarnessError) {
        self.isLoaded = isLoaded
        diskLibrary = "\(libraries)/libDiskShim.so"
        clockLibrary = "\(libraries)/libClockShim.so"
        self.directory = directory
        for library in [diskLibrary, clockLibrary] where !FileManager.default.fileExists(atPath: library) {
            throw HarnessError("\(library) does not exist: build it with the harness (make chaos does this)")
        }
        try RunDirectory.make(directory)
    }

    func diskState(of place: Int) -> String { "\(directory)/disk-\(place + 1)" }
    func clockState(of place: Int) -> String { "\(directory)/clock-\(place + 1)" }

    /// Returns the environment variables that load the shims into a node.
    /// - Parameter data: The directory whose I/O the disk shim intercepts. It must exist.
    func environment(of place: Int, data: String) throws(HarnessError) -> [String: String] {
        try RunDirectory.make(diskState(of: place))
        guard isLoaded else { return [:] }
        return [
            "LD_PRELOAD": "\(diskLibrary) \(clockLibrary)",
            DISK_SHIM_DATA_VARIABLE: data, DISK_SHIM_STATE_VARIABLE: diskState(of: place),
            CLOCK_SHIM_STATE_VARIABLE: clockState(of: place),
        ]
    }

    // MARK: Disks

    func setDisk(_ place: Int, _ faults: disk_shim_faults) throws(HarnessError) {
        var faults = faults
        let code = disk_shim_faults_write(diskState(of: place), &faults)
        guard code == 0 else {
            throw HarnessError("cannot set the disk faults of node \(place + 1): \(Self.text(code))")
        }
    }

    func healDisks(_ places: [Int]) {
        // This runs while another error is being propagated, and that error is the more useful one.
        for place in places { try? setDisk(place, disk_shim_faults()) }
    }

    func diskCounters(_ place: Int) throws(HarnessError) -> disk_shim_counters {
        var counters = disk_shim_counters()
        let code = disk_shim_counters_read(diskState(of: place), &counters)
        guard code == 0 else {
            throw HarnessError("cannot read the disk counters of node \(place + 1): \(Self.text(code))")
        }
        return counters
    }

    /// Discards the data that a killed node had not synced.
    /// - Parameters:
    ///   - data: The directory whose I/O the disk shim intercepted.
    ///   - isTotal: Whether all unsynced data is lost. Otherwise a random part of it survives.
    func losePower(
        _ place: Int, data: String, isTotal: Bool = false, _ dice: inout Dice
    ) throws(HarnessError) -> power_loss_report {
        let modes = [POWER_LOSS_EVERYTHING, POWER_LOSS_RANDOM, POWER_LOSS_TORN, POWER_LOSS_PREFIX]
        let mode = isTotal ? POWER_LOSS_EVERYTHING : dice.pick(modes)
        var options = power_loss_options(mode: mode, seed: dice.next())
        var report = power_loss_report()
        var message = [CChar](repeating: 0, count: 512)
        let code = power_loss_apply(diskState(of: place), data, &options, &report, &message, message.count)
        guard code == 0 else {
            let text = String(decoding: message.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            throw HarnessError("the power loss of node \(place + 1) failed: \(text)")
        }
        return report
    }

    // MARK: Clocks

    func setClock(_ place: Int, _ setting: clock_shim_setting) throws(HarnessError) {
        var setting = setting
        let code = clock_shim_set(clockState(of: place), &setting)
        guard code == 0 else { throw HarnessError("the clock of node \(place + 1) cannot be set: \(Self.text(code))") }
    }

    func clock(_ place: Int) throws(HarnessError) -> (setting: clock_shim_setting, counters: clock_shim_counters) {
        var (setting, counters) = (clock_shim_setting(), clock_shim_counters())
        let code = clock_shim_read(clockState(of: place), &setting, &counters)
        guard code == 0 else { throw HarnessError("the clock of node \(place + 1) cannot be read: \(Self.text(code))") }
        return (setting, counters)
    }

    private static func text(_ code: Int32) -> String { String(cString: strerror(code)) }
}
