import Raft

/// Copies of a whole disk, and disks that are put back from them, as an operator does it while the node is stopped.
///
/// Restoring a copy does not bring back what an ended process had open.
extension MemoryDisk {
    public struct Copy: Sendable {
        fileprivate var state: State
    }

    /// Every file as a program that reads it now finds it.
    public func copy() -> Copy {
        do throws(DiskError) {
            return Copy(state: try perform(.list, name: "") { $0 })
        } catch {
            preconditionFailure("a disk that is to be copied refuses to be read: \(error)")
        }
    }

    /// From now on the disk holds what `copy` does, durably, and nothing else. Open files are dead.
    public func putBack(_ copy: Copy) {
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
