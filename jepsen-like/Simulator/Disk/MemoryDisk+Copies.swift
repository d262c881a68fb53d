import Raft

/// Copies and restores a whole disk, as an operator would while the node is stopped.
///
/// Restoring a copy does not restore the open files of an earlier process.
extension MemoryDisk {
    /// The contents of a disk at one point in time.
    public struct Copy: Sendable {
        fileprivate var state: State
    }

    /// Copies every file as a reader would see it now, including unsynced data.
    public func copy() -> Copy {
        do throws(DiskError) {
            return Copy(state: try perform(.list, name: "") { $0 })
        } catch {
            preconditionFailure("a disk that is to be copied refuses to be read: \(error)")
        }
    }

    /// Durably replaces the contents of the disk with `copy`. Open files become invalid.
    public func restore(_ copy: Copy) {
        wipe()
        do throws(DiskError) {
            try perform(.remove, name: "") { state in
                state.names = copy.state.names
                state.durableNames = copy.state.names
                state.inodes = copy.state.inodes.mapValues { inode in
                    var inode = inode
                    inode.durable = inode.content
                    inode.dirtySectors = []
                    return inode
                }
                state.nextInode = max(state.nextInode, copy.state.nextInode)
            }
        } catch {
            preconditionFailure("a disk without faults refuses to be filled: \(error)")
        }
    }
}
