import Foundation

/// Small queries to the operating system: error messages, this program's path, the host name and terminal detection.
public enum SystemText {
    /// Returns the lower-case message for an `errno` value.
    public static func error(_ code: CInt) -> String {
        guard let text = strerror(code) else { return "error \(code)" }
        return String(cString: text).lowercased()
    }

    /// Returns the path of this process's executable, so that child processes can run the same build.
    public static func ownExecutable() -> String {
        var buffer = [CChar](repeating: 0, count: 4096)
        let length = readlink("/proc/self/exe", &buffer, buffer.count)
        if length > 0 {
            return String(decoding: buffer[..<length].map(UInt8.init(bitPattern:)), as: UTF8.self)
        }
        return CommandLine.arguments.first ?? "mneme"
    }

    /// Whether the file descriptor refers to a terminal.
    public static func isTerminal(_ descriptor: CInt) -> Bool { isatty(descriptor) == 1 }

    /// Returns how far local time is ahead of UTC at this moment.
    public static func utcOffsetMinutes() -> Int {
        var now = time(nil)
        var local = tm()
        // `localtime_r` alone would not notice that the time zone has changed.
        tzset()
        localtime_r(&now, &local)
        return local.tm_gmtoff / 60
    }

    /// Returns this machine's host name, or "localhost" if it cannot be read.
    public static func hostName() -> String {
        var buffer = [CChar](repeating: 0, count: 256)
        guard gethostname(&buffer, buffer.count - 1) == 0 else { return "localhost" }
        return String(decoding: buffer.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
