// What a process waits for: points in time by its own clocks, translated to true time.
//
// Each wrapper names the clock that its deadline is taken from. Durations are never changed.
#include "internal.h"
#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <sys/timerfd.h>

/// Defines a wrapper whose last parameter is the deadline.
#define TIMED_WAIT(name, clock, parameters, arguments) \
    int name parameters { \
        static void *found; \
        struct timespec real; \
        int (*next) parameters = clock_next(&found, #name); \
        if (!next) return ENOSYS; \
        deadline = clock_real_deadline(clock, deadline, &real); \
        return next arguments; \
    }

// MARK: condition variables

/// The clock of a condition variable is an attribute of its making, which glibc keeps in this bit.
static clockid_t clock_of(const pthread_cond_t *condition) {
    return condition->__data.__wrefs & 2 ? CLOCK_MONOTONIC : CLOCK_REALTIME;
}

TIMED_WAIT(pthread_cond_timedwait, clock_of(condition),
           (pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex,
            const struct timespec *restrict deadline),
           (condition, mutex, deadline))
TIMED_WAIT(pthread_cond_clockwait, clock,
           (pthread_cond_t *restrict condition, pthread_mutex_t *restrict mutex, clockid_t clock,
            const struct timespec *restrict deadline),
           (condition, mutex, clock, deadline))

// MARK: locks

TIMED_WAIT(pthread_mutex_timedlock, CLOCK_REALTIME,
           (pthread_mutex_t *restrict mutex, const struct timespec *restrict deadline), (mutex, deadline))
TIMED_WAIT(pthread_mutex_clocklock, clock,
           (pthread_mutex_t *restrict mutex, clockid_t clock, const struct timespec *restrict deadline),
           (mutex, clock, deadline))
TIMED_WAIT(pthread_rwlock_timedrdlock, CLOCK_REALTIME,
           (pthread_rwlock_t *restrict lock, const struct timespec *restrict deadline), (lock, deadline))
TIMED_WAIT(pthread_rwlock_timedwrlock, CLOCK_REALTIME,
           (pthread_rwlock_t *restrict lock, const struct timespec *restrict deadline), (lock, deadline))

// MARK: semaphores

TIMED_WAIT(sem_timedwait, CLOCK_REALTIME, (sem_t *restrict semaphore, const struct timespec *restrict deadline),
           (semaphore, deadline))
TIMED_WAIT(sem_clockwait, clock,
           (sem_t *restrict semaphore, clockid_t clock, const struct timespec *restrict deadline),
           (semaphore, clock, deadline))

// MARK: sleeping and timers

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *request, struct timespec *rest) {
    struct timespec real;
    static void *found;
    int (*next)(clockid_t, int, const struct timespec *, struct timespec *) = clock_next(&found, "clock_nanosleep");
    if (flags & TIMER_ABSTIME) request = clock_real_deadline(clock, request, &real);
    return next(clock, flags, request, rest);
}

enum { DESCRIPTORS_MAX = 1 << 16 };
/// The clock of each timer, plus one; 0: not known.
static uint8_t clocks[DESCRIPTORS_MAX];

int timerfd_create(clockid_t clock, int flags) {
    static void *found;
    int (*next)(clockid_t, int) = clock_next(&found, "timerfd_create");
    int descriptor = next(clock, flags);
    if (descriptor >= 0 && descriptor < DESCRIPTORS_MAX)
        __atomic_store_n(&clocks[descriptor], (uint8_t)(clock + 1), __ATOMIC_RELAXED);
    return descriptor;
}

int timerfd_settime(int descriptor, int flags, const struct itimerspec *time, struct itimerspec *old) {
    static void *found;
    int (*next)(int, int, const struct itimerspec *, struct itimerspec *) = clock_next(&found, "timerfd_settime");
    int clock = descriptor >= 0 && descriptor < DESCRIPTORS_MAX
        ? __atomic_load_n(&clocks[descriptor], __ATOMIC_RELAXED) - 1 : -1;
    // A time of zero stops the timer.
    int is_deadline = time && (flags & TFD_TIMER_ABSTIME) && (time->it_value.tv_sec || time->it_value.tv_nsec);
    if (!is_deadline || clock < 0) return next(descriptor, flags, time, old);
    struct timespec real;
    struct itimerspec translated = {time->it_interval, *clock_real_deadline(clock, &time->it_value, &real)};
    return next(descriptor, flags, &translated, old);
}
