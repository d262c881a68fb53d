// The table of sums and its file.
//
// The file: `struct header`, then one 32-bit word for each page, then `struct trailer`, in the byte order of the
// machine. A word of 0 is a page that nobody knows.
#define _GNU_SOURCE
#include "internal.h"
#include "CPageChecksums.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char magic[8] = "MNPAGES1";

struct header {
    char magic[8];
    /// Of the database when the sums were written.
    int64_t file_bytes;
    int64_t changed_nanoseconds;
    uint32_t page_bytes;
    uint32_t count;
    /// Of everything before this field, continued over the words.
    uint32_t checksum;
    uint32_t reserved;
};

/// Earlier builds neither read nor write it.
struct trailer {
    struct checkpoint_mark mark;
    /// The header's checksum, continued over the mark.
    uint32_t checksum;
};

struct page_sums {
    struct page_sums *next;
    dev_t device;
    ino_t inode;
    int references;
    int descriptor;
    struct sole_writer writer;
    struct frame_sums frames;
    /// Held while the file is written. Readers never take it.
    pthread_mutex_t save_lock;
    _Atomic int save_error;
    /// Guards the table. Every read of a page takes it, so it is never held while the disk is used.
    pthread_mutex_t lock;
    char *path;
    /// 0 until the first whole page was seen.
    uint32_t page_bytes;
    uint32_t count;
    uint32_t capacity;
    uint32_t *words;
    struct checkpoint_mark mark;
};

static pthread_mutex_t all_lock = PTHREAD_MUTEX_INITIALIZER;
static struct page_sums *all;

// MARK: the file

static int64_t changed(const struct stat *status) {
#ifdef __APPLE__
    return (int64_t)status->st_mtimespec.tv_sec * 1000000000 + status->st_mtimespec.tv_nsec;
#else
    return (int64_t)status->st_mtim.tv_sec * 1000000000 + status->st_mtim.tv_nsec;
#endif
}

static uint32_t checksum(const struct header *header, const uint32_t *words) {
    uint32_t sum = mneme_crc32c(0, header, offsetof(struct header, checksum));
    return mneme_crc32c(sum, words, (size_t)header->count * sizeof *words);
}

static off_t trailer_offset(const struct header *header) { return sizeof *header + (off_t)header->count * 4; }

/// The database's path with `suffix`; NULL when there is no memory.
static char *name_of(const struct page_sums *sums, const char *suffix) {
    size_t length = strlen(sums->path) + strlen(suffix) + 1;
    char *name = malloc(length);
    if (name) snprintf(name, length, "%s%s", sums->path, suffix);
    return name;
}

static int open_sums(const struct page_sums *sums, int flags) {
    char *name = name_of(sums, "-sums");
    int descriptor = name ? open(name, flags | O_CLOEXEC, 0600) : -1;
    free(name);
    return descriptor;
}

/// Without the file, also after a power cut, the pages are unknown, and nothing can contradict them. A file that cannot
/// be removed either names an earlier time of change, and so counts for nothing.
static int drop_sums(const struct page_sums *sums) {
    char *name = name_of(sums, "-sums");
    if (!name) return ENOMEM;
    int error = 0;
    if (unlink(name) == 0) {
        *(strrchr(name, '/') + 1) = 0;
        int directory = open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (directory < 0 || fsync(directory) != 0) error = errno;
        if (directory >= 0) close(directory);
    }
    free(name);
    return error;
}

int transfer_all(int descriptor, void *bytes, size_t count, off_t offset, int is_write) {
    size_t done = 0;
    while (done < count) {
        ssize_t step = is_write ? pwrite(descriptor, (char *)bytes + done, count - done, offset + (off_t)done)
                                : pread(descriptor, (char *)bytes + done, count - done, offset + (off_t)done);
        if (step < 0 && errno == EINTR) continue;
        if (step < 0) return errno;
        if (step == 0) return is_write ? ENOSPC : EIO;
        done += (size_t)step;
    }
    return 0;
}

/// Whatever is wrong with the file: the pages are then unknown.
static void load(struct page_sums *sums, const struct stat *status) {
    struct header header;
    int descriptor = open_sums(sums, O_RDONLY);
    if (descriptor < 0) return;
    uint32_t *words = NULL;
    if (transfer_all(descriptor, &header, sizeof header, 0, 0) == 0 && memcmp(header.magic, magic, sizeof magic) == 0
        && header.file_bytes == (int64_t)status->st_size && header.changed_nanoseconds == changed(status)
        && header.page_bytes > 0 && header.count <= (uint64_t)status->st_size / header.page_bytes) {
        words = malloc((size_t)header.count * sizeof *words + 1);
        if (words && transfer_all(descriptor, words, (size_t)header.count * sizeof *words, sizeof header, 0) == 0
            && checksum(&header, words) == header.checksum) {
            sums->page_bytes = header.page_bytes;
            sums->count = sums->capacity = header.count;
            sums->words = words;
            words = NULL;
            struct trailer trailer;
            if (transfer_all(descriptor, &trailer, sizeof trailer, trailer_offset(&header), 0) == 0
                && mneme_crc32c(header.checksum, &trailer.mark, sizeof trailer.mark) == trailer.checksum)
                sums->mark = trailer.mark;
        }
    }
    free(words);
    close(descriptor);
}

/// Fills in `header` and `trailer`. @return a copy of the words, to be freed; NULL when there is no memory.
static uint32_t *capture(struct page_sums *sums, const struct stat *status, struct header *header,
                         struct trailer *trailer) {
    *header = (struct header){.file_bytes = status->st_size, .changed_nanoseconds = changed(status)};
    memcpy(header->magic, magic, sizeof magic);
    pthread_mutex_lock(&sums->lock);
    trailer->mark = sums->mark;
    header->page_bytes = sums->page_bytes;
    uint64_t pages = sums->page_bytes > 0 ? (uint64_t)status->st_size / sums->page_bytes : 0;
    header->count = sums->count < pages ? sums->count : (uint32_t)pages;
    uint32_t *words = malloc((size_t)header->count * sizeof *words + 1);
    if (words && header->count > 0) memcpy(words, sums->words, (size_t)header->count * sizeof *words);
    pthread_mutex_unlock(&sums->lock);
    if (words) header->checksum = checksum(header, words);
    trailer->checksum = mneme_crc32c(header->checksum, &trailer->mark, sizeof trailer->mark);
    return words;
}

int page_sums_save(struct page_sums *sums, int is_durable) {
    struct stat status;
    if (stat(sums->path, &status) != 0) return errno;
    pthread_mutex_lock(&sums->save_lock);
    struct header header;
    struct trailer trailer;
    uint32_t *words = capture(sums, &status, &header, &trailer);
    int descriptor = words ? open_sums(sums, O_WRONLY | O_CREAT) : -1;
    int error = descriptor < 0 ? errno : 0, sync_error = 0;
    if (!error) error = transfer_all(descriptor, &header, sizeof header, 0, 1);
    if (!error) error = transfer_all(descriptor, words, header.count * sizeof *words, sizeof header, 1);
    if (!error) error = transfer_all(descriptor, &trailer, sizeof trailer, trailer_offset(&header), 1);
    if (!error && is_durable && fsync(descriptor) != 0) {
        error = errno;
        if (error != ENOSPC && error != EDQUOT) sync_error = error;
    }
    if (descriptor >= 0) close(descriptor);
    free(words);
    if (error && !sync_error && is_durable) sync_error = drop_sums(sums);
    sums->save_error = error;
    pthread_mutex_unlock(&sums->save_lock);
    return sync_error;
}

int mneme_page_sums_copy(const char *source, const char *target) {
    struct stat status;
    if (stat(source, &status) != 0) return errno;
    struct page_sums sums = {
        .path = (char *)source, .lock = PTHREAD_MUTEX_INITIALIZER, .save_lock = PTHREAD_MUTEX_INITIALIZER};
    load(&sums, &status);
    sums.path = (char *)target;
    int error = sums.words ? page_sums_save(&sums, 0) : 0;
    free(sums.words);
    return error ? error : sums.save_error;
}

// MARK: the table

/// Call it with `all_lock` held.
static struct page_sums *find(const struct stat *status) {
    struct page_sums *sums = all;
    while (sums && (sums->device != status->st_dev || sums->inode != status->st_ino)) sums = sums->next;
    return sums;
}

int mneme_page_sums_error(const char *path) {
    struct stat status;
    if (stat(path, &status) != 0) return 0;
    pthread_mutex_lock(&all_lock);
    struct page_sums *sums = find(&status);
    int error = sums ? sums->save_error : 0;
    pthread_mutex_unlock(&all_lock);
    return error;
}

struct sole_writer *page_sums_writer(struct page_sums *sums) { return &sums->writer; }
struct frame_sums *page_sums_frames(struct page_sums *sums) { return &sums->frames; }

void page_sums_note_checkpoint(struct page_sums *sums, const unsigned char *salt, uint32_t frame) {
    pthread_mutex_lock(&sums->lock);
    if (memcmp(sums->mark.salt, salt, WAL_SALT_BYTES) != 0 || frame > sums->mark.frame) sums->mark.frame = frame;
    memcpy(sums->mark.salt, salt, WAL_SALT_BYTES);
    sums->mark.is_complete = 0;
    pthread_mutex_unlock(&sums->lock);
}

void page_sums_complete_checkpoint(struct page_sums *sums) {
    pthread_mutex_lock(&sums->lock);
    sums->mark.is_complete = 1;
    pthread_mutex_unlock(&sums->lock);
}

struct page_sums *page_sums_join(const char *path) {
    struct stat status;
    if (stat(path, &status) != 0) return NULL;
    pthread_mutex_lock(&all_lock);
    struct page_sums *sums = find(&status);
    if (!sums && (sums = calloc(1, sizeof *sums))) {
        sums->path = strdup(path);
        if (sums->path) {
            sums->device = status.st_dev;
            sums->inode = status.st_ino;
            sums->descriptor = open(path, O_RDONLY | O_CLOEXEC);
            pthread_mutex_init(&sums->lock, NULL);
            pthread_mutex_init(&sums->save_lock, NULL);
            pthread_mutex_init(&sums->writer.lock, NULL);
            pthread_mutex_init(&sums->frames.lock, NULL);
            sums->writer.path = sums->path;
            load(sums, &status);
            sums->next = all;
            all = sums;
        } else {
            free(sums);
            sums = NULL;
        }
    }
    if (sums) sums->references++;
    pthread_mutex_unlock(&all_lock);
    return sums;
}

void page_sums_leave(struct page_sums *sums) {
    pthread_mutex_lock(&all_lock);
    if (--sums->references == 0) {
        struct page_sums **place = &all;
        while (*place != sums) place = &(*place)->next;
        *place = sums->next;
        if (sums->descriptor >= 0) close(sums->descriptor);
        pthread_mutex_destroy(&sums->lock);
        pthread_mutex_destroy(&sums->save_lock);
        pthread_mutex_destroy(&sums->writer.lock);
        pthread_mutex_destroy(&sums->frames.lock);
        free(sums->frames.words);
        free(sums->words);
        free(sums->path);
        free(sums);
    }
    pthread_mutex_unlock(&all_lock);
}

int page_sums_descriptor(struct page_sums *sums) { return sums->descriptor; }

/// The word of a whole page, made if there is none yet; NULL for anything else. With the lock held.
static uint32_t *word(struct page_sums *sums, int count, int64_t offset) {
    // SQLite also reads parts of the first page.
    if (!is_page_size(count) || offset % count != 0) return NULL;
    if (sums->page_bytes == 0) sums->page_bytes = (uint32_t)count;
    if (sums->page_bytes != (uint32_t)count) return NULL;
    uint64_t page = (uint64_t)offset / (uint64_t)count;
    if (page >= sums->capacity) {
        uint64_t capacity = page + page / 2 + 64;
        uint32_t *words = capacity <= UINT32_MAX ? realloc(sums->words, capacity * sizeof *words) : NULL;
        if (!words) return NULL;
        memset(words + sums->capacity, 0, (capacity - sums->capacity) * sizeof *words);
        sums->words = words;
        sums->capacity = (uint32_t)capacity;
    }
    if (page >= sums->count) sums->count = (uint32_t)page + 1;
    return sums->words + page;
}

int page_sums_match(struct page_sums *sums, const void *bytes, int count, int64_t offset) {
    uint32_t found = page_sum(bytes, count);
    pthread_mutex_lock(&sums->lock);
    uint32_t *known = word(sums, count, offset);
    int is_equal = !known || *known == 0 || *known == found;
    if (known && *known == 0) *known = found;
    pthread_mutex_unlock(&sums->lock);
    return is_equal;
}

void page_sums_forget(struct page_sums *sums, int count, int64_t offset) {
    pthread_mutex_lock(&sums->lock);
    if (sums->page_bytes > 0 && count > 0) {
        uint64_t last = ((uint64_t)offset + (uint64_t)count - 1) / sums->page_bytes;
        for (uint64_t page = (uint64_t)offset / sums->page_bytes; page <= last && page < sums->count; page++)
            sums->words[page] = 0;
    }
    pthread_mutex_unlock(&sums->lock);
}

void page_sums_learn(struct page_sums *sums, const void *bytes, int count, int64_t offset) {
    uint32_t sum = page_sum(bytes, count);
    pthread_mutex_lock(&sums->lock);
    uint32_t *known = word(sums, count, offset);
    if (known) *known = sum;
    pthread_mutex_unlock(&sums->lock);
}

void page_sums_truncate(struct page_sums *sums, int64_t size) {
    pthread_mutex_lock(&sums->lock);
    if (sums->page_bytes > 0) {
        uint64_t pages = (uint64_t)size / sums->page_bytes;
        for (uint64_t page = pages; page < sums->count; page++) sums->words[page] = 0;
        if (pages < sums->count) sums->count = (uint32_t)pages;
    }
    pthread_mutex_unlock(&sums->lock);
}

static int is_known(struct page_sums *sums, int count, int64_t offset) {
    pthread_mutex_lock(&sums->lock);
    uint32_t *known = word(sums, count, offset);
    int has_sum = known && *known != 0;
    pthread_mutex_unlock(&sums->lock);
    return has_sum;
}

static int check_write_ahead_file(struct page_sums *sums, uint32_t *lost_frame) {
    pthread_mutex_lock(&sums->lock);
    struct checkpoint_mark mark = sums->mark;
    uint32_t page_bytes = sums->page_bytes;
    pthread_mutex_unlock(&sums->lock);
    char *name = name_of(sums, "-wal");
    int error = name ? checkpoint_mark_check(&mark, name, page_bytes, lost_frame) : ENOMEM;
    free(name);
    return error;
}

int mneme_page_sums_take(const char *path, uint32_t *lost_frame) {
    enum { PAGE_BYTES_MIN = 512, PAGE_BYTES_MAX = 65536, PAGE_SIZE_OFFSET = 16 };
    int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) return errno;
    struct page_sums *sums = page_sums_join(path);
    unsigned char *page = malloc(PAGE_BYTES_MAX), field[2] = {0};
    off_t end = lseek(descriptor, 0, SEEK_END);
    int error = end < 0 ? errno : sums && page ? 0 : ENOMEM;
    if (!error && end >= PAGE_BYTES_MIN) error = transfer_all(descriptor, field, sizeof field, PAGE_SIZE_OFFSET, 0);
    // The field is big-endian, and 1 stands for the largest size (https://sqlite.org/fileformat.html).
    int page_bytes = field[1] == 1 ? PAGE_BYTES_MAX : field[0] << 8;
    // What is no database is left to SQLite, which has the better words for it.
    if (page_bytes < PAGE_BYTES_MIN) end = -1;
    int has_learned = 0;
    for (off_t offset = 0; !error && offset + page_bytes <= end; offset += page_bytes) {
        if (is_known(sums, page_bytes, offset)) continue;
        error = transfer_all(descriptor, page, (size_t)page_bytes, offset, 0);
        if (!error) page_sums_learn(sums, page, page_bytes, offset);
        has_learned = 1;
    }
    if (!error && has_learned) error = page_sums_save(sums, 1);
    if (!error) error = check_write_ahead_file(sums, lost_frame);
    if (sums) page_sums_leave(sums);
    free(page);
    close(descriptor);
    return error;
}
