// Reads a mapped file that may be truncated or unreadable. The kernel reports both with SIGBUS.
#include "CVectorKernels.h"
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>

static struct sigaction previous;
/// Set only while this thread copies.
static _Thread_local sigjmp_buf *volatile recovery;
static _Thread_local int is_prepared;

static void on_bus_error(int number, siginfo_t *info, void *context) {
    (void)context;
    int is_fault = info->si_code > 0;
    if (is_fault && recovery) siglongjmp(*recovery, 1);
    // Any other signal goes to the previous handler. A fault repeats itself when this one returns.
    sigaction(number, &previous, NULL);
    if (!is_fault) raise(number);
}

static void install_handler(void) {
    // SA_NODEFER leaves the signal unblocked, so the jump need not restore the mask, which takes a system call.
    struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO | SA_NODEFER};
    sigemptyset(&action.sa_mask);
    sigaction(SIGBUS, &action, &previous);
}

/// A fault in a thread that blocks the signal would end the process.
static void prepare_thread(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, install_handler);
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGBUS);
    pthread_sigmask(SIG_UNBLOCK, &signals, NULL);
    is_prepared = 1;
}

int mneme_copy_mapped(void *target, const void *source, size_t bytes) {
    if (!is_prepared) prepare_thread();
    sigjmp_buf jump;
    if (sigsetjmp(jump, 0) != 0) {
        recovery = NULL;
        return 0;
    }
    recovery = &jump;
    atomic_signal_fence(memory_order_seq_cst);
    memcpy(target, source, bytes);
    atomic_signal_fence(memory_order_seq_cst);
    recovery = NULL;
    return 1;
}
