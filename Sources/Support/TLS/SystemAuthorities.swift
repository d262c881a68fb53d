// Where this system keeps the certificates of the authorities that it trusts, and whether there are any.
//
// Slim images have none. A node can run without them, so they are looked for only to explain why a server's
// certificate was rejected. Trust itself is decided by OpenSSL, which reads the same places.

import COpenSSL

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#else
import Darwin
#endif

struct SystemAuthorities {
    var file: String
    /// Certificates in files of their own.
    var directories: [String]

    /// OpenSSL's default locations, or those that its environment variables name instead.
    static var places: SystemAuthorities {
        func place(_ variable: UnsafePointer<CChar>?, _ usual: UnsafePointer<CChar>?) -> String {
            if let variable, let value = getenv(variable) { return String(cString: value) }
            return usual.map { String(cString: $0) } ?? ""
        }
        let directories = place(X509_get_default_cert_dir_env(), X509_get_default_cert_dir())
        return SystemAuthorities(
            file: place(X509_get_default_cert_file_env(), X509_get_default_cert_file()),
            directories: directories.split(separator: ":").map(String.init))
    }

    var areMissing: Bool {
        var facts = stat()
        let hasFile = stat(file, &facts) == 0 && facts.st_size > 0
        return !hasFile && directories.allSatisfy(Self.isEmpty)
    }

    private static func isEmpty(_ path: String) -> Bool {
        guard let directory = opendir(path) else { return true }
        defer { closedir(directory) }
        while let entry = readdir(directory) {
            // Names that begin with a dot are the directory itself, the one above, and what is hidden.
            if entry.pointee.d_name.0 != CChar(UInt8(ascii: ".")) { return false }
        }
        return true
    }
}
