#pragma once

#include <cstdint>
#include <functional>

#include "common/base/clock.h"

// Runs the threads of this program one at a time, in simulated time, so that code with real threads
// repeats its history from a seed.
//
// It replaces the C library's functions for threads, waits, time and chance. A thread runs until it
// waits. The seed then picks the next one, and if all wait, the time jumps to the first deadline.
// So the threads need no locks for what they share.
namespace rqlite::scheduler {

// Threads that are suspended together, as those of a process are. A thread belongs to the group of
// the one that has started it. That of begin() has group 0.
using Group = int;

// Call this once, while the process has one thread. There is no end: use a child process.
void begin(std::uint64_t seed);

// Runs `body` on the first thread of a new group.
Group start_group(std::function<void()> body);
Group current_group();

// As SIGSTOP and SIGCONT. A group that is never resumed has crashed. Not for the caller's group.
void suspend(Group group);
void resume(Group group);

void sleep(Nanos time);
// Since begin().
Nanos elapsed();

}  // namespace rqlite::scheduler
