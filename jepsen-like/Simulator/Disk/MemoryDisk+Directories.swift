import Raft

/// Subdirectories of a `MemoryDisk`, for users other than the log. Names contain slashes, and each directory is synced
/// separately.
///
/// If a power loss loses a directory, it also loses all entries in that directory.
extension MemoryDisk {
    /// Returns the part of `name` before the last slash. The result is empty for the root, which always exists.
    static func directory(of name: String) -> Substring {
        guard let slash = name.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "" }
        return name[..<slash]
    }

    /// A counter that increases with every power loss and process kill. A caller can compare it with a saved value to
    /// detect that its process has ended.
    public var bootNumber: Int { currentBoot }

    /// Creates a directory unless it already exists. The parent directory must exist.
    public func makeDirectory(_ name: String) throws(DiskError) {
        guard try !exists(name) else { return }
        try requireDirectory(of: name, .createDirectory)
        try perform(.createDirectory, name: name) { state in
            let inode = state.nextInode
            state.nextInode += 1
            state.inodes[inode] = MemoryInode(isDirectory: true)
            state.change(.link(name, inode))
        }
    }

    /// Returns the sorted base names of the files in `directory`, excluding subdirectories.
    public func names(in directory: String) throws(DiskError) -> [String] {
        let prefixBytes = directory.isEmpty ? 0 : directory.utf8.count + 1
        return try perform(.list, name: directory) { state in
            state.names.filter { name, inode in
                Self.directory(of: name) == directory && state.inodes[inode]?.isDirectory == false
            }.keys.map { String($0.utf8.dropFirst(prefixBytes)) ?? $0 }.sorted()
        }
    }

    /// Returns the sorted base names of the subdirectories of `directory`.
    public func directories(in directory: String) throws(DiskError) -> [String] {
        let prefixBytes = directory.isEmpty ? 0 : directory.utf8.count + 1
        return try perform(.list, name: directory) { state in
            state.names.filter { name, inode in
                Self.directory(of: name) == directory && state.inodes[inode]?.isDirectory == true
            }.keys.map { String($0.utf8.dropFirst(prefixBytes)) ?? $0 }.sorted()
        }
    }

    /// Simulates `fsync` on one directory, which makes only that directory's changes durable. If a file was moved out
    /// of it, the new name becomes durable too, because a journaling file system never persists only the unlink of a
    /// move.
    public func syncDirectory(_ directory: String) throws(DiskError) {
        try perform(.sync, name: directory, onPowerLoss: { _ in }) { state in
            var forced: Set<String> = []
            for case .unlinkMoved(let from, let to) in state.pendingChanges where Self.directory(of: from) == directory
            {
                forced.insert(to)
            }
            var left: [NameChange] = []
            for change in state.pendingChanges {
                var isDue = change.directory == directory
                if case .link(let name, _) = change, forced.contains(name) { isDue = true }
                if isDue { change.apply(to: &state.durableNames) } else { left.append(change) }
            }
            state.pendingChanges = left
            state.synced()
        }
    }

    /// Throws ENOENT if the parent directory of `name` does not exist.
    public func requireDirectory(of name: String, _ operation: DiskError.Operation) throws(DiskError) {
        let directory = String(Self.directory(of: name))
        guard !directory.isEmpty, try !exists(directory) else { return }
        throw missing(operation, directory)
    }
}

extension MemoryDisk.State {
    /// Removes every durable name that has a missing ancestor directory.
    mutating func loseUnreachableNames() {
        var isLosing = true
        while isLosing {
            let lost = durableNames.keys.filter { name in
                let directory = MemoryDisk.directory(of: name)
                return !directory.isEmpty && durableNames[String(directory)] == nil
            }
            for name in lost { durableNames[name] = nil }
            isLosing = !lost.isEmpty
        }
    }
}
