// A preload library that gives a process wrong clocks: set forwards or back, fast or slow, while it runs.
//
//   CLOCK_SHIM_STATE=/run/node-1-clock LD_PRELOAD=libClockShim.so server ...
//
// The variable and the format of the file: ClockShimState.h. Nothing has to be called; this header is the description.
//
// ## What is changed
//
// - CLOCK_REALTIME, as clock_gettime, gettimeofday, time and timespec_get show it. CLOCK_MONOTONIC and CLOCK_BOOTTIME
//   only when a steady offset or rate is set; they never go back. CLOCK_MONOTONIC_RAW and the clocks of the CPU stay
//   true.
// - Points in time that a program waits for are translated to true time: timerfd_settime with TFD_TIMER_ABSTIME,
//   clock_nanosleep with TIMER_ABSTIME, the timed waits for condition variables, semaphores, mutexes and rwlocks. So a
//   wait ends when the program's own clock says so. The clock of a timerfd is known from timerfd_create.
//
// ## What is not
//
// - Durations (nanosleep, poll, relative timers) are true ones. With a rate a program wakes a little early or late by
//   its own clock, as with a real clock that is corrected.
// - A deadline is translated when the wait begins. If the wall clock is set during the wait, the wait does not notice.
// - Times of files, and whatever passes by the C library: the futex call, io_uring, programs without a dynamic C
//   library, readings straight from the kernel's shared page.
//
// While the setting is zero, the shim changes nothing.
#pragma once
