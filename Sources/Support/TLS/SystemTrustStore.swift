// Locates the system trust store, to explain certificate errors.

import COpenSSL

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#else
import Darwin
#endif

/// The locations of the system's trusted CA certificates.
///
/// Slim container images have none. A node can run without them, so they are inspected only to explain why a server's
/// certificate was rejected. OpenSSL itself decides trust, from the same locations.
struct SystemTrustStore {
    var file: String
    /// Directories with one certificate per file.
    var directories: [String]

    /// OpenSSL's default locations, or those that its environment variables name instead.
    static var current: SystemTrustStore {
        func location(_ variable: UnsafePointer<CChar>?, _ fallback: UnsafePointer<CChar>?) -> String {
            if let variable, let value = getenv(variable) { return String(cString: value) }
            return fallback.map { String(cString: $0) } ?? ""
        }
        let directories = location(X509_get_default_cert_dir_env(), X509_get_default_cert_dir())
        return SystemTrustStore(
            file: location(X509_get_default_cert_file_env(), X509_get_default_cert_file()),
            directories: directories.split(separator: ":").map(String.init))
    }

    var areMissing: Bool {
        var status = stat()
        let hasFile = stat(file, &status) == 0 && status.st_size > 0
        return !hasFile && directories.allSatisfy(Self.isEmpty)
    }

    private static func isEmpty(_ path: String) -> Bool {
        guard let directory = opendir(path) else { return true }
        defer { closedir(directory) }
        while let entry = readdir(directory) {
            // Skip `.`, `..` and hidden files.
            if entry.pointee.d_name.0 != CChar(UInt8(ascii: ".")) { return false }
        }
        return true
    }
}
