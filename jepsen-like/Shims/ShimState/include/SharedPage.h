// One page of memory that processes share through a file, and settings in it that change as a whole.
//
// A reader is never blocked for long and never acts on half of a change. The contents outlive every process that maps
// the page.
#pragma once
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

enum { SHARED_PAGE_BYTES = 4096 };

/// Maps the file, which is made when it is missing and then holds zeros.
/// @return the page, or NULL with the reason in errno. It stays mapped until `shared_page_unmap`.
void *shared_page_map(const char *path);
void shared_page_unmap(void *page);

/// Publishes `count` words as one change. `version` is odd while they are written, and two higher afterwards.
/// There may be one writer at a time.
void shared_words_write(uint64_t *version, uint64_t *words, const uint64_t *values, size_t count);

/// Copies `count` words of one and the same version.
/// @return that version, or 1 when a writer stopped in the middle of a change: `values` mean nothing then.
uint64_t shared_words_read(const uint64_t *version, const uint64_t *words, uint64_t *values, size_t count);

#ifdef __cplusplus
}
#endif
