#include "common/base/thread.h"

#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include <cstddef>
#include <mutex>
#include <system_error>
#include <utility>

#include "common/base/check.h"

namespace rqlite {
namespace {

// The default follows `ulimit -s`, and is only 2 MiB if that is unlimited. Most threads may run
// SQL, whose limits on depth rely on this size.
void raise_default_stack_size() {
  constexpr std::size_t kStackBytesMin = 8 << 20;
  pthread_attr_t attributes;
  CHECK(pthread_getattr_default_np(&attributes) == 0);
  std::size_t bytes = 0;
  pthread_attr_getstacksize(&attributes, &bytes);
  if (bytes < kStackBytesMin) {
    pthread_attr_setstacksize(&attributes, kStackBytesMin);
    CHECK(pthread_setattr_default_np(&attributes) == 0);
  }
  pthread_attr_destroy(&attributes);
}

// RLIMIT_DATA counts the whole stack of each thread, so a small node's stacks would take most of
// its memory. But it leaves out what is mapped as a stack that grows, as that of the main thread
// is. So this maps the unused part of the calling thread's stack again, in that way.
void exempt_stack_from_data_limit() {
  constexpr std::size_t kBytesInUse = 64 << 10;  // by the calls below, and a multiple of each page
  rlimit limit{};
  if (getrlimit(RLIMIT_DATA, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return;
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return;
  void* lowest = nullptr;  // above the guard page
  std::size_t size = 0;
  pthread_attr_getstack(&attributes, &lowest, &size);
  pthread_attr_destroy(&attributes);
  const auto unused = static_cast<std::size_t>(static_cast<char*>(__builtin_frame_address(0)) -
                                               static_cast<char*>(lowest));
  const void* const mapped =
      mmap(lowest, (unused / kBytesInUse - 1) * kBytesInUse, PROT_READ | PROT_WRITE,
           MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED | MAP_STACK | MAP_GROWSDOWN, -1, 0);
  CHECK(mapped == lowest);
}

}  // namespace

Thread::Thread(std::string name, std::function<void()> body) {
  std::optional<Thread> started = try_start(std::move(name), std::move(body));
  CHECK(started);  // out of memory, or of threads
  *this = *std::move(started);
}

std::optional<Thread> Thread::try_start(std::string name, std::function<void()> body) {
  CHECK(name.size() <= 15);
  static std::once_flag once;
  std::call_once(once, raise_default_stack_size);
  // Only the main thread handles signals. A new thread inherits this mask, which blocks them all.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  std::optional<Thread> started;
  try {
    std::thread thread([name = std::move(name), body = std::move(body)] {
      pthread_setname_np(pthread_self(), name.c_str());
      exempt_stack_from_data_limit();
      body();
    });
    started.emplace().thread_ = std::move(thread);
  } catch (const std::system_error&) {
    // The system cannot start another thread.
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return started;
}

Thread::~Thread() { join(); }

void Thread::join() {
  if (thread_.joinable()) thread_.join();
}

void Thread::detach() {
  if (thread_.joinable()) thread_.detach();
}

void lower_priority_of_this_thread() {
  constexpr int kNice = 10;
  // On Linux, 0 means this thread, not its process.
  (void)setpriority(PRIO_PROCESS, 0, kNice);
}

}  // namespace rqlite
