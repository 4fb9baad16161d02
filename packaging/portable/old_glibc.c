// The functions of glibc 2.36 that the programs and their libraries call, and that glibc 2.28 lacks.
// Where the system's own function is better, it is used if the system has it.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <resolv.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

static __typeof__(pthread_cond_clockwait) *system_clockwait;
static __typeof__(mallinfo2) *system_mallinfo2;

// Before the constructors of C++, which could start threads.
__attribute__((constructor(101))) static void find_system_functions(void) {
  *(void **)&system_clockwait = dlsym(RTLD_NEXT, "pthread_cond_clockwait");
  *(void **)&system_mallinfo2 = dlsym(RTLD_NEXT, "mallinfo2");
}

// Zero is always safe: the C++ library then counts references atomically.
char __libc_single_threaded = 0;

pid_t gettid(void) { return (pid_t)syscall(SYS_gettid); }

int close_range(unsigned first, unsigned last, int flags) {
  return (int)syscall(SYS_close_range, first, last, flags);
}

void arc4random_buf(void *to, size_t bytes) {
  for (char *at = to; bytes > 0;) {
    const ssize_t got = getrandom(at, bytes, 0);
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) abort();  // as glibc does: the caller cannot be told
    at += got;
    bytes -= (size_t)got;
  }
}

uint32_t arc4random(void) {
  uint32_t number;
  arc4random_buf(&number, sizeof number);
  return number;
}

// Before glibc 2.33, the figures wrap around at 4 GiB.
struct mallinfo2 mallinfo2(void) {
  if (system_mallinfo2 != NULL) return system_mallinfo2();
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  const struct mallinfo old = mallinfo();
  return (struct mallinfo2){(unsigned)old.arena,    (unsigned)old.ordblks, (unsigned)old.smblks,
                            (unsigned)old.hblks,    (unsigned)old.hblkhd,  (unsigned)old.usmblks,
                            (unsigned)old.fsmblks,  (unsigned)old.uordblks, (unsigned)old.fordblks,
                            (unsigned)old.keepcost};
}

// To convert the deadline to the time of day would stop Raft's timers when someone sets the clock back.
// In glibc 2.28 and 2.29, the clock belongs to the condition, and pthread_cond_init() notes it in one
// bit. C++ does not call that function, so the bit is set here. All waits for one condition must
// therefore use the same clock, as those of base/mutex.h do.
int pthread_cond_clockwait(pthread_cond_t *condition, pthread_mutex_t *mutex, clockid_t clock,
                           const struct timespec *deadline) {
  if (system_clockwait != NULL) return system_clockwait(condition, mutex, clock, deadline);
  enum { kMonotonicBit = 2, kWaitersWord = 9 };  // __wrefs, which later versions have moved
  if (clock == CLOCK_MONOTONIC) {
    __atomic_fetch_or((unsigned *)condition + kWaitersWord, kMonotonicBit, __ATOMIC_RELAXED);
  }
  return pthread_cond_timedwait(condition, mutex, deadline);
}

// Before glibc 2.34, these two had other names.
__typeof__(res_nsearch) __res_nsearch;
__typeof__(dn_expand) __dn_expand;

int res_nsearch(res_state state, const char *name, int class, int type, unsigned char *answer,
                int answer_bytes) {
  return __res_nsearch(state, name, class, type, answer, answer_bytes);
}

int dn_expand(const unsigned char *message, const unsigned char *end, const unsigned char *name,
              char *to, int to_bytes) {
  return __dn_expand(message, end, name, to, to_bytes);
}
