#include "ThreadPause.h"
#include <errno.h>
#include <stdint.h>
#include <sys/ptrace.h>
#include <sys/wait.h>
#include <time.h>

/// Waits until the thread has stopped or ended, and returns its status.
static int wait_for(pid_t thread) {
    int status = 0;
    while (waitpid(thread, &status, __WALL) < 0 && errno == EINTR) {}
    return status;
}

int thread_pause(pid_t thread, int milliseconds) {
    if (ptrace(PTRACE_SEIZE, thread, NULL, NULL) != 0) return errno;
    // This fails only if the thread has ended, which the wait reports.
    ptrace(PTRACE_INTERRUPT, thread, NULL, NULL);
    int status = wait_for(thread);
    if (!WIFSTOPPED(status)) return ESRCH;
    struct timespec left = {milliseconds / 1000, milliseconds % 1000 * 1000000L};
    while (nanosleep(&left, &left) != 0 && errno == EINTR) {}
    // A signal may have stopped the thread first. It must still be delivered.
    intptr_t pending = status >> 16 == PTRACE_EVENT_STOP ? 0 : WSTOPSIG(status);
    if (ptrace(PTRACE_DETACH, thread, NULL, (void *)pending) == 0) return 0;
    // The process is ending, which it cannot finish until its traced thread has been reaped.
    wait_for(thread);
    return ESRCH;
}
