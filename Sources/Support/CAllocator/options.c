#include "CAllocator.h"

// Without a background thread, memory that a thread has freed is returned to the system only when it allocates again.
const char *malloc_conf = "background_thread:true,max_background_threads:1";
