// Pauses one thread of a child process with ptrace, while its other threads go on.
#pragma once
#include <sys/types.h>

/// Stops the thread, and returns after it has been resumed. It must not be the main thread, for whose end another
/// caller waits.
/// @return 0, ESRCH if the thread has ended, or another errno.
int thread_pause(pid_t thread, int milliseconds);
