import Foundation
import PowerLoss
import Randomness
import ShimState

/// Controls the preload libraries that inject faults of disks, clocks and name lookups into the nodes.
///
/// Do not use them with statically linked programs, which would silently run without any faults.
public struct Shims: Sendable {
    private let diskLibrary: String
    private let clockLibrary: String
    private let nameLibrary: String
    private let directory: String
    private let isLoaded: Bool

    /// - Parameters:
    ///   - libraries: The directory that contains the libraries, which is that of the harness executable.
    ///   - directory: The directory for the shims' state. It must be on the same file system as the nodes' data.
    ///   - isLoaded: Pass false to skip preloading, which tests that the harness notices.
    /// - Throws: If a library is missing.
    public init(libraries: String, directory: String, isLoaded: Bool = true) throws(HarnessError) {
        self.isLoaded = isLoaded
        diskLibrary = "\(libraries)/libDiskShim.so"
        clockLibrary = "\(libraries)/libClockShim.so"
        nameLibrary = "\(libraries)/libNameShim.so"
        self.directory = directory
        for library in [diskLibrary, clockLibrary, nameLibrary] where !FileManager.default.fileExists(atPath: library) {
            throw HarnessError("\(library) does not exist: build it with the harness (make chaos does this)")
        }
        try RunDirectory.make(directory)
    }

    func diskState(of nodeIndex: Int) -> String { "\(directory)/disk-\(nodeIndex + 1)" }
    func clockState(of nodeIndex: Int) -> String { "\(directory)/clock-\(nodeIndex + 1)" }

    /// Returns the environment variables that load the shims into a node.
    /// - Parameter data: The directory whose I/O the disk shim intercepts. It must exist.
    func environment(of nodeIndex: Int, data: String) throws(HarnessError) -> [String: String] {
        try RunDirectory.make(diskState(of: nodeIndex))
        guard isLoaded else { return [:] }
        return [
            "LD_PRELOAD": "\(diskLibrary) \(clockLibrary) \(nameLibrary)", "NAME_SHIM_STATE": directory,
            DISK_SHIM_DATA_VARIABLE: data, DISK_SHIM_STATE_VARIABLE: diskState(of: nodeIndex),
            CLOCK_SHIM_STATE_VARIABLE: clockState(of: nodeIndex),
        ]
    }

    // MARK: Disks

    func setDisk(_ nodeIndex: Int, _ faults: disk_shim_faults) throws(HarnessError) {
        var faults = faults
        let code = disk_shim_faults_write(diskState(of: nodeIndex), &faults)
        guard code == 0 else {
            throw HarnessError("cannot set the disk faults of node \(nodeIndex + 1): \(Self.text(code))")
        }
    }

    func healDisks(_ nodeIndices: [Int]) {
        // This runs while another error is being propagated, and that error is the more useful one.
        for nodeIndex in nodeIndices { try? setDisk(nodeIndex, disk_shim_faults()) }
    }

    func diskCounters(_ nodeIndex: Int) throws(HarnessError) -> disk_shim_counters {
        var counters = disk_shim_counters()
        let code = disk_shim_counters_read(diskState(of: nodeIndex), &counters)
        guard code == 0 else {
            throw HarnessError("cannot read the disk counters of node \(nodeIndex + 1): \(Self.text(code))")
        }
        return counters
    }

    /// Discards the data that a killed node had not synced.
    /// - Parameters:
    ///   - data: The directory whose I/O the disk shim intercepted.
    ///   - isTotal: Whether all unsynced data is lost. Otherwise a random part of it survives.
    func losePower(
        _ nodeIndex: Int, data: String, isTotal: Bool = false, _ rng: inout SplitMix64
    ) throws(HarnessError) -> power_loss_report {
        let modes = [POWER_LOSS_EVERYTHING, POWER_LOSS_RANDOM, POWER_LOSS_TORN, POWER_LOSS_PREFIX]
        let mode = isTotal ? POWER_LOSS_EVERYTHING : rng.pick(modes)
        var options = power_loss_options(mode: mode, seed: rng.next())
        var report = power_loss_report()
        var message = [CChar](repeating: 0, count: 512)
        let code = power_loss_apply(diskState(of: nodeIndex), data, &options, &report, &message, message.count)
        guard code == 0 else {
            let text = String(decoding: message.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
            throw HarnessError("the power loss of node \(nodeIndex + 1) failed: \(text)")
        }
        return report
    }

    // MARK: Clocks

    func setClock(_ nodeIndex: Int, _ setting: clock_shim_setting) throws(HarnessError) {
        var setting = setting
        let code = clock_shim_set(clockState(of: nodeIndex), &setting)
        guard code == 0 else {
            throw HarnessError("the clock of node \(nodeIndex + 1) cannot be set: \(Self.text(code))")
        }
    }

    func clock(_ nodeIndex: Int) throws(HarnessError) -> (setting: clock_shim_setting, counters: clock_shim_counters) {
        var (setting, counters) = (clock_shim_setting(), clock_shim_counters())
        let code = clock_shim_read(clockState(of: nodeIndex), &setting, &counters)
        guard code == 0 else {
            throw HarnessError("the clock of node \(nodeIndex + 1) cannot be read: \(Self.text(code))")
        }
        return (setting, counters)
    }

    // MARK: Names

    /// A name that resolves to 127.0.0.1 in the nodes.
    static func hostName(of nodeIndex: Int) -> String { "n\(nodeIndex + 1).test" }

    /// - Parameter milliseconds: The time that each lookup of the node's name takes, or nil for no delay.
    func setLookupDelay(of nodeIndex: Int, milliseconds: Int?) throws(HarnessError) {
        let path = "\(directory)/\(Self.hostName(of: nodeIndex))"
        do {
            if let milliseconds { return try "\(milliseconds)".write(toFile: path, atomically: true, encoding: .utf8) }
            if FileManager.default.fileExists(atPath: path) { try FileManager.default.removeItem(atPath: path) }
        } catch {
            throw HarnessError("cannot change \(path): \(error)")
        }
    }

    var delayedLookupCount: Int {
        FileManager.default.contents(atPath: directory + "/delayed")?.count { $0 == UInt8(ascii: "\n") } ?? 0
    }

    private static func text(_ code: Int32) -> String { String(cString: strerror(code)) }
}
