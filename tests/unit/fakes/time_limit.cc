// Part of every unit test program: ends it if a test hangs, and names that test.
#include <fmt/format.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <ctime>
#include <string>

namespace rqlite {
namespace {

// Of CPU time: several times what the longest test takes on a slow machine, however busy that is.
#ifndef __has_feature
#define __has_feature(name) 0
#endif
#if __has_feature(thread_sanitizer) || __has_feature(address_sanitizer)
constexpr int kSecondsMax = 400;
#else
constexpr int kSecondsMax = 240;
#endif
// A test whose threads only wait for each other uses hardly any processor time. No unit test
// sleeps, so it hangs.
constexpr int kIdleSecondsMax = 30;
constexpr int kLookSeconds = 10;
constexpr double kBusyShare = 0.02;

std::string hanging_text;
bool has_limit = true;
// Of the current test. Only the signal handler uses them while it runs.
int idle_seconds = 0;
double used_seconds = 0;
double used_before_test = 0;

double processor_seconds() {
  timespec used{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

// Calls only functions that a signal handler may call.
void on_alarm(int) {
  const double used = processor_seconds();
  const bool is_idle = used - used_seconds < kBusyShare * kLookSeconds;
  used_seconds = used;
  idle_seconds = is_idle ? idle_seconds + kLookSeconds : 0;
  if (idle_seconds < kIdleSecondsMax && (!has_limit || used - used_before_test < kSecondsMax)) {
    ::alarm(kLookSeconds);
    return;
  }
  (void)!::write(STDERR_FILENO, hanging_text.data(), hanging_text.size());
  std::abort();
}

class TimeLimit final : public ::testing::EmptyTestEventListener {
  void OnTestStart(const ::testing::TestInfo& test) override {
    hanging_text = fmt::format("{}.{} hangs\n", test.test_suite_name(), test.name());
    // With many seeds, a test may take hours.
    has_limit = std::getenv("RQLITE_SEEDS") == nullptr;
    idle_seconds = 0;
    used_before_test = used_seconds = processor_seconds();
    std::signal(SIGALRM, on_alarm);
    ::alarm(kLookSeconds);
  }
  void OnTestEnd(const ::testing::TestInfo&) override { ::alarm(0); }
};

// googletest deletes it.
const bool appended = [] {
  ::testing::UnitTest::GetInstance()->listeners().Append(new TimeLimit);
  return true;
}();

}  // namespace
}  // namespace rqlite
