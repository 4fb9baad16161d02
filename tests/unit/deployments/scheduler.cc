#include "deployments/scheduler.h"

#include <dlfcn.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <sys/random.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <list>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "common/base/check.h"
#include "common/base/random.h"
#include "common/base/thread.h"

namespace rqlite::scheduler {
namespace {

constexpr Nanos kNever = Nanos::max();
constexpr Nanos kMonotonicAtStart = std::chrono::hours(1);
constexpr Nanos kWallAtStart = std::chrono::seconds(1'800'000'000);
// Reading the clock takes time, so that a loop that only does that ends.
constexpr Nanos kClockTakes = std::chrono::microseconds(1);

struct Task {
  explicit Task(Group its_group) : group(its_group) { sem_init(&turn, 0, 0); }

  Group group;
  sem_t turn{};
  pthread_t thread{};
  std::function<void*()> body;
  const void* awaits = nullptr;  // a condition, a task, or kAnyMutex
  Nanos runs_at{0};
};

struct State {
  Random random;
  Nanos now{0};
  std::list<Task> tasks = {};  // that have not ended
  std::set<Group> suspended = {};
  Group groups = 0;
};

State* state = nullptr;
thread_local Task* self = nullptr;  // null: this thread is not simulated
// Unlocking is not replaced, so all who wait for a mutex try again after another thread has run.
const char kAnyMutex = 0;

template <class Function>
Function* original(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

void wake(const void* awaited) {
  for (Task& each : state->tasks) {
    if (each.awaits == awaited) each.runs_at = std::min(each.runs_at, state->now);
  }
}

Task& pick_next() {
  Task* next = nullptr;
  Nanos first = kNever;
  std::uint64_t equals = 0;
  for (Task& each : state->tasks) {
    const Nanos at = std::max(each.runs_at, state->now);
    if (at > first || state->suspended.contains(each.group)) continue;
    equals = at < first ? 1 : equals + 1;
    first = at;
    if (state->random.below(equals) == 0) next = &each;
  }
  CHECK(first != kNever);  // a deadlock
  state->now = first;
  return *next;
}

void await_turn() {
  while (sem_wait(&self->turn) != 0) continue;
}

// Lets others run until `awaited` is woken, or until `deadline`.
void yield(const void* awaited, Nanos deadline) {
  self->awaits = awaited;
  self->runs_at = deadline;
  Task& next = pick_next();
  if (&next == self) return;
  sem_post(&next.turn);
  await_turn();
}

void wait_for(const void* awaited, Nanos deadline) {
  wake(&kAnyMutex);
  yield(awaited, deadline);
}

void* run_task(void* task) {
  self = static_cast<Task*>(task);
  await_turn();
  void* const result = self->body();
  wake(self);
  wake(&kAnyMutex);
  state->tasks.remove_if([](const Task& each) { return &each == self; });
  self = nullptr;
  sem_post(&pick_next().turn);
  return result;
}

int create(pthread_t* thread, const pthread_attr_t* attributes, std::function<void*()> body) {
  static auto* const real = original<decltype(pthread_create)>("pthread_create");
  CHECK(self != nullptr);
  Task& task = state->tasks.emplace_back(self->group);
  task.body = std::move(body);
  CHECK(real(&task.thread, attributes, run_task, &task) == 0);
  *thread = task.thread;
  return 0;
}

int join(pthread_t thread, void** result) {
  static auto* const real = original<decltype(pthread_join)>("pthread_join");
  const auto task = std::ranges::find(state->tasks, thread, &Task::thread);
  if (task != state->tasks.end()) wait_for(&*task, kNever);
  return real(thread, result);
}

int lock(pthread_mutex_t* mutex) {
  if (self == nullptr) {
    static auto* const real = original<decltype(pthread_mutex_lock)>("pthread_mutex_lock");
    return real(mutex);
  }
  if (pthread_mutex_trylock(mutex) == 0) return 0;
  wait_for(&kAnyMutex, kNever);
  while (pthread_mutex_trylock(mutex) != 0) yield(&kAnyMutex, kNever);
  return 0;
}

int await_condition(pthread_cond_t* condition, pthread_mutex_t* mutex, Nanos deadline) {
  CHECK(self != nullptr);
  pthread_mutex_unlock(mutex);
  wait_for(condition, deadline);
  lock(mutex);
  return state->now >= deadline ? ETIMEDOUT : 0;
}

// Wakes all, because a wait may always end spuriously.
int notify(pthread_cond_t* condition) {
  if (self != nullptr) wake(condition);
  return 0;
}

Nanos start_of(clockid_t clock) {
  return clock == CLOCK_REALTIME ? kWallAtStart : kMonotonicAtStart;
}

Nanos nanos_of(const timespec& time) {
  if (std::chrono::seconds(time.tv_sec) >= std::chrono::floor<std::chrono::seconds>(kNever))
    return kNever;
  return std::chrono::seconds(time.tv_sec) + Nanos(time.tv_nsec);
}

Nanos deadline_of(clockid_t clock, const timespec& time) {
  return nanos_of(time) == kNever ? kNever : nanos_of(time) - start_of(clock);
}

int read_clock(clockid_t clock, timespec* time) {
  static auto* const real = original<decltype(clock_gettime)>("clock_gettime");
  if (self == nullptr) return real(clock, time);
  state->now += kClockTakes;
  const bool is_cpu_time = clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID;
  const Nanos value = is_cpu_time ? Nanos(0) : start_of(clock) + state->now;
  *time = {value / std::chrono::seconds(1), (value % std::chrono::seconds(1)).count()};
  return 0;
}

ssize_t draw(void* to, std::size_t size, unsigned flags) {
  static auto* const real = original<decltype(getrandom)>("getrandom");
  if (self == nullptr) return real(to, size, flags);
  std::generate_n(static_cast<char*>(to), size,
                  [] { return static_cast<char>(state->random.next()); });
  return static_cast<ssize_t>(size);
}

}  // namespace

void begin(std::uint64_t seed) {
  static State only{Random(seed)};
  state = &only;
  self = &state->tasks.emplace_back(0);
  // Switches between threads are several times faster on one processor.
  cpu_set_t here;
  CPU_ZERO(&here);
  CPU_SET(static_cast<std::size_t>(sched_getcpu()), &here);
  sched_setaffinity(0, sizeof here, &here);
}

Group start_group(std::function<void()> body) {
  Thread("group", std::move(body)).detach();
  return state->tasks.back().group = ++state->groups;
}

Group current_group() { return self == nullptr ? 0 : self->group; }

void suspend(Group group) { state->suspended.insert(group); }

void resume(Group group) { state->suspended.erase(group); }

void sleep(Nanos time) { wait_for(nullptr, state->now + time); }

Nanos elapsed() { return state->now; }

}  // namespace rqlite::scheduler

// The linker prefers these to the C library's, also for the calls of other libraries.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" {

int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*body)(void*),
                   void* argument) noexcept {
  return rqlite::scheduler::create(thread, attributes, [=] { return body(argument); });
}

int pthread_join(pthread_t thread, void** result) {
  return rqlite::scheduler::join(thread, result);
}

int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept { return rqlite::scheduler::lock(mutex); }

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return rqlite::scheduler::await_condition(condition, mutex, rqlite::scheduler::kNever);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* deadline) {
  return rqlite::scheduler::await_condition(condition, mutex,
                                            rqlite::scheduler::deadline_of(clock, *deadline));
}

int pthread_cond_signal(pthread_cond_t* condition) noexcept {
  return rqlite::scheduler::notify(condition);
}

int pthread_cond_broadcast(pthread_cond_t* condition) noexcept {
  return rqlite::scheduler::notify(condition);
}

int nanosleep(const timespec* time, timespec* /*left*/) {
  rqlite::scheduler::sleep(rqlite::scheduler::nanos_of(*time));
  return 0;
}

int clock_gettime(clockid_t clock, timespec* time) noexcept {
  return rqlite::scheduler::read_clock(clock, time);
}

ssize_t getrandom(void* to, std::size_t size, unsigned flags) {
  return rqlite::scheduler::draw(to, size, flags);
}

}  // extern "C"
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
