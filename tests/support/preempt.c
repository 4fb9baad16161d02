// Preloaded into rqlited by scripts/preempt. After a thread has sent bytes or woken another thread,
// it sometimes sleeps, as if the scheduler had given its processor away. What it does next then
// comes too late for a test, or a thread, that relies on it. PREEMPT_MS says how long it sleeps.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>

static const int64_t kSecond = 1000000000;
static const int kPercent = 30;
// So that tests under load still end: a thread sleeps for a quarter of its time at most, but may
// save up for so many sleeps.
static const int64_t kTimePerSleep = 4;
static const int64_t kSavedSleepsMax = 20;

static int64_t sleep_nanos;  // 0 in other programs

static __thread bool has_woken;  // another thread, which may still wait for a lock of this one
static __thread int64_t saved_nanos;
static __thread int64_t saved_until;
static __thread unsigned seed;

__attribute__((constructor)) static void read_environment(void) {
  const char* milliseconds = getenv("PREEMPT_MS");
  if (milliseconds == NULL || strstr(program_invocation_short_name, "rqlited") == NULL) return;
  sleep_nanos = strtol(milliseconds, nullptr, 10) * (kSecond / 1000);
}

static void maybe_sleep(void) {
  if (sleep_nanos == 0) return;
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  const int64_t now = time.tv_sec * kSecond + time.tv_nsec;
  if (seed == 0) seed = (unsigned)now;
  saved_nanos += (now - saved_until) / kTimePerSleep;
  saved_until = now;
  if (saved_nanos > kSavedSleepsMax * sleep_nanos) saved_nanos = kSavedSleepsMax * sleep_nanos;
  if (saved_nanos < sleep_nanos || rand_r(&seed) % 100 >= kPercent) return;
  saved_nanos -= sleep_nanos;
  const int error = errno;
  nanosleep(&(struct timespec){sleep_nanos / kSecond, sleep_nanos % kSecond}, nullptr);
  errno = error;
}

static ssize_t after_waking(ssize_t result) {
  maybe_sleep();
  has_woken = true;
  return result;
}

// The C library's function of this name.
#define NEXT(function)                                    \
  ({                                                      \
    static __typeof__(function)* next;                    \
    if (next == NULL) next = dlsym(RTLD_NEXT, #function); \
    next;                                                 \
  })

int pthread_mutex_unlock(pthread_mutex_t* mutex) {
  const int result = NEXT(pthread_mutex_unlock)(mutex);
  if (has_woken) maybe_sleep();
  has_woken = false;
  return result;
}

int pthread_cond_signal(pthread_cond_t* condition) {
  return (int)after_waking(NEXT(pthread_cond_signal)(condition));
}

int pthread_cond_broadcast(pthread_cond_t* condition) {
  return (int)after_waking(NEXT(pthread_cond_broadcast)(condition));
}

// Asio wakes a thread by modifying an event.
int epoll_ctl(int epoll, int operation, int descriptor, struct epoll_event* event) {
  const int result = NEXT(epoll_ctl)(epoll, operation, descriptor, event);
  return operation == EPOLL_CTL_MOD ? (int)after_waking(result) : result;
}

ssize_t send(int socket, const void* bytes, size_t size, int flags) {
  return after_waking(NEXT(send)(socket, bytes, size, flags));
}

ssize_t sendmsg(int socket, const struct msghdr* message, int flags) {
  return after_waking(NEXT(sendmsg)(socket, message, flags));
}
