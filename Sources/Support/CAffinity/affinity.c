#define _GNU_SOURCE
#include "CAffinity.h"
#include <sched.h>
#include <unistd.h>

int mneme_allowed_core_count(void) {
    // The call fails if the mask is smaller than the kernel's, which has up to 8,192 cores.
    cpu_set_t mask[8];
    if (sched_getaffinity(getpid(), sizeof mask, mask) != 0) return 1;
    return CPU_COUNT_S(sizeof mask, mask);
}
