// A preload library that makes "kill -9" as hard as a power cut: it remembers what was never synced, and the roll-back
// (PowerLoss.h) takes that away. On command it also fails or delays syncs, and fills the disk.
//
//   DISK_SHIM_DATA=/run/node-1 DISK_SHIM_STATE=/run/node-1-state LD_PRELOAD=libDiskShim.so server ...
//
// Variables, faults and counters: DiskShimState.h. Nothing has to be called; this header is the description.
//
// ## What can be lost
//
// - Bytes: every change of a 4 KiB block since the last fsync or fdatasync of its file, and the change of the length.
// - Names: every creation, rename, link and removal since the last fsync of its directory; for a rename from one
//   directory to another that is the new one. Syncing a *file* does not save its name, though ext4 would.
// - Opened with O_SYNC or O_DSYNC, a write counts as followed by fdatasync. sync_file_range, sync and syncfs save
//   nothing.
// - After a failed sync the pages are clean and lost, as on Linux: reads still see them, later syncs do not save them
//   unless they are written again. A failed sync of a directory leaves its names pending.
// - A process that is started again without a power loss inherits what its predecessor had not synced.
//
// ## Mappings
//
// What is written through memory passes no call. Writable shared mappings of watched files are refused with ENODEV and
// counted, except for files whose name ends in "-shm": the shared memory of SQLite's write-ahead mode. Its content is
// not watched; the roll-back empties the file, and SQLite rebuilds it from the write-ahead file, as after a real crash.
//
// ## What the shim does not see
//
// Programs without a dynamic C library, system calls made past the C library (io_uring too), writing through stdio
// streams and mkstemp. The last two are counted as `unseen_opens`. O_TMPFILE, exchanging renames and the shifting modes
// of fallocate are refused, copy_file_range and sendfile into a watched file too; callers have to have another way
// anyway. A file that was removed shows one link until its directory is synced.
//
// While no fault is set, the shim must not change what a program sees. It writes to a watched file only what the
// program wrote.
#pragma once
