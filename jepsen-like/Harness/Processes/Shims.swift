import Foundation
import PowerLoss
import ShimState

/// The preload libraries that stand between a node and the system, and their state for each node.
///
/// Do not use them for programs without a dynamic C library, which would run on as if nothing were wrong.
public struct Shims: Sendable {
    private let diskLibrary: String
    private let clockLibrary: String
    private let directory: String
    private let isLoaded: Bool

    /// - Parameters:
    ///   - libraries: the directory with both libraries, which is that of the harness's own executable.
    ///   - directory: for their state; on the file system of the data.
    ///   - isLoaded: false leaves them out, to see that it is noticed.
    /// - Throws: naming the library that is missing.
    public init(libraries: String, directory: String, isLoaded: Bool = true) throws(HarnessError) {
        self.isLoaded = isLoaded
        diskLibrary = "\(libraries)/libDiskShim.so"
        clockLibrary = "\(libraries)/libClockShim.so"
        self.directory = directory
        for library in [diskLibrary, clockLibrary] where !FileManager.default.fileExists(atPath: library) {
            throw HarnessError("\(library) is not there: build it with the harness (make chaos does)")
        }
        try RunDirectory.make(directory)
    }

    func diskState(of place: Int) -> String { "\(directory)/disk-\(place + 1)" }
    func clockState(of place: Int) -> String { "\(directory)/clock-\(place + 1)" }

    /// - Parameter data: the directory that is watched; it has to exist.
    func environment(of place: Int, data: String) throws(HarnessError) -> [String: String] {
        try RunDirectory.make(diskState(of: place))
        guard isLoaded else { return [:] }
        return [
            "LD_PRELOAD": "\(diskLibrary) \(clockLibrary)",
            DISK_SHIM_DATA_VARIABLE: data, DISK_SHIM_STATE_VARIABLE: diskState(of: place),
            CLOCK_SHIM_STATE_VARIABLE: clockState(of: place),
        ]
    }

    // MARK: disks

    func setDisk(_ place: Int, _ faults: disk_shim_faults) throws(HarnessError) {
        var faults = faults
        let code = disk_shim_faults_write(diskState(of: place), &faults)
        guard code == 0 else { throw HarnessError("the disk of node \(place + 1) takes no faults: \(Self.text(code))") }
    }

    func healDisks(_ places: [Int]) {
        // Called on the way out after an error, which says more than a disk that cannot be reached any more.
        for place in places { try? setDisk(place, disk_shim_faults()) }
    }

    func diskCounters(_ place: Int) throws(HarnessError) -> disk_shim_counters {
        var counters = disk_shim_counters()
        let code = disk_shim_counters_read(diskState(of: place), &counters)
        guard code == 0 else { throw HarnessError("the disk of node \(place + 1) does not count: \(Self.text(code))") }
        return counters
    }

    /// Takes away what a killed node had not synced.
    /// - Parameters:
    ///   - data: the directory that was watched.
    ///   - isTotal: nothing of it survives; otherwise the dice say how much does.
    func losePower(
        _ place: Int, data: String, isTotal: Bool = false, _ dice: inout Dice
    ) throws(HarnessError) -> power_loss_report {
        let modes = [POWER_LOSS_EVERYTHING, POWER_LOSS_RANDOM, POWER_LOSS_TORN, POWER_LOSS_PREFIX]
        let mode = isTotal ? POWER_LOSS_EVERYTHING : dice.pick(modes)
        var options = power_loss_options(mode: mode, seed: dice.next())
        var report = power_loss_report()
        var words = [CChar](repeating: 0, count: 512)
        let code = power_loss_apply(diskState(of: place), data, &options, &report, &words, words.count)
        guard code == 0 else {
            let text = String(decoding: words.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            throw HarnessError("the power loss of node \(place + 1) failed: \(text)")
        }
        return report
    }

    // MARK: clocks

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
