#pragma once

/// The number of cores in the CPU affinity mask of this process. Swift cannot import `sched_getaffinity`.
int mneme_allowed_core_count(void);
