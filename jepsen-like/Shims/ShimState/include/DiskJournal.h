// What a power loss would undo: the files that the disk shim writes and the roll-back reads.
//
// In the state directory:
//   images/INODE     one per file with changes that were not synced: `struct journal_header`, then records
//   names            `struct journal_name_change`, one per creation, rename or removal whose directory was not synced
//   kept/SEQUENCE    the file or directory that this change removed or replaced
//
// Everything is written with plain writes before the change that it describes, so it is whole whenever the process is
// killed. Numbers have the byte order of the machine. A record that was cut off by the kill is ignored.
#pragma once
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { JOURNAL_BLOCK_BYTES = 4096, JOURNAL_SECTOR_BYTES = 512, JOURNAL_NAME_BYTES = 256 };

#define JOURNAL_MAGIC UINT64_C(0x314C4E524A4B5344)  // "DSKJRNL1" in memory

/// Every sync of a file ends an epoch of it. What belongs to an epoch above `durable_epoch` can be lost.
struct journal_header {
    uint64_t magic;
    uint64_t inode;
    /// When the file was made, in nanoseconds: another file with the same inode number is another file.
    uint64_t birth;
    /// Length at the last sync; 0 for a file that never had one.
    uint64_t durable_bytes;
    uint64_t durable_epoch;
    /// Records before this offset survive syncs: failed ones left them behind.
    uint64_t lost_end;
};

/// The epoch of a block that a failed sync dropped. It is above every other epoch: no later sync saves such a block,
/// unless it was written again.
#define JOURNAL_EPOCH_LOST UINT64_MAX

enum journal_kind {
    /// The old content follows: one block.
    JOURNAL_IMAGE = 0x47414D49,
    /// The block had no durable content: it reads as zeros, if the file gets that long at all.
    JOURNAL_FRESH = 0x48535246,
    /// Only the length changed.
    JOURNAL_LENGTH = 0x48474E4C,
};

/// Made for the first change of a block in an epoch, before the change. After a sync they are written from the start
/// again; what is left over from before follows them, and its epochs are settled. A record's `sequence` is repeated at
/// the end, after the image if there is one: a record is whole when both agree.
struct journal_record {
    uint64_t sequence;
    uint64_t epoch;
    uint64_t block;
    /// Length of the file before the change.
    uint64_t file_bytes;
    uint64_t kind;
};

static inline size_t journal_record_bytes(uint64_t kind) {
    return sizeof(struct journal_record) + (kind == JOURNAL_IMAGE ? JOURNAL_BLOCK_BYTES : 0) + sizeof(uint64_t);
}

/// Walks through the records of a file that was read or mapped.
struct journal_cursor {
    unsigned char *bytes;
    size_t size;
    /// Of the next record; after the last one: where the next is to be written.
    size_t position;
    uint64_t last_sequence;
};

/// When a file was made, in nanoseconds; 0 where the file system does not know.
/// @param path below the directory `at`; empty: `at` is the file itself.
uint64_t journal_birth(int at, const char *path);

/// @return 0 when the header is not one.
int journal_begin(struct journal_cursor *cursor, void *bytes, size_t size);

/// The next whole record, dead or alive; NULL after the last.
struct journal_record *journal_next(struct journal_cursor *cursor);

static inline const unsigned char *journal_image(const struct journal_record *record) {
    return record->kind == JOURNAL_IMAGE ? (const unsigned char *)(record + 1) : NULL;
}

enum journal_name_kind {
    /// A name for a new file, a new directory or a second link.
    JOURNAL_NAME_ADDED = 1,
    /// The file or directory went to `kept/`.
    JOURNAL_NAME_REMOVED = 2,
    /// Renamed; what had the new name before went to `kept/`.
    JOURNAL_NAME_MOVED = 3,
};

/// One change of names. 1024 bytes, so that none crosses a page and each is written whole or not at all.
struct journal_name_change {
    uint64_t sequence;
    uint64_t kind;
    /// 1: durable, or it never happened.
    uint64_t is_settled;
    /// What the name leads to; 0: the process was killed before that was known.
    uint64_t inode;
    /// Inode of the directory with the name, and for a rename of the one with the new name.
    uint64_t directory;
    uint64_t new_directory;
    /// What the new name led to before; 0: nothing.
    uint64_t replaced_inode;
    char name[JOURNAL_NAME_BYTES];
    char new_name[JOURNAL_NAME_BYTES];
    char reserved[1024 - 7 * 8 - 2 * JOURNAL_NAME_BYTES];
};

#ifdef __cplusplus
}
#endif
