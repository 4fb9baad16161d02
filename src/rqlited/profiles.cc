#include "rqlited/profiles.h"

#include <fmt/format.h>
#include <malloc.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>

#include "common/base/file_system.h"
#include "common/base/log.h"
#include "rqlited/process_status.h"

namespace rqlite::rqlited {
namespace {

double seconds(Nanos time) { return std::chrono::duration<double>(time).count(); }

std::string row(std::string_view name, std::string_view id, Nanos ran, std::string_view waited,
                Nanos process) {
  const double share = process > Nanos::zero() ? 100 * seconds(ran) / seconds(process) : 0;
  return fmt::format("{:<16}{:>8}{:>12.3f}{:>12}{:>8.1f}%\n", name, id, seconds(ran), waited,
                     share);
}

// Reads the name, and from "schedstat" the running and waiting time in nanoseconds.
ThreadTime read_thread(const std::string& id) {
  const std::string directory = "/proc/self/task/" + id;
  ThreadTime thread;
  thread.id = std::strtoull(id.c_str(), nullptr, 10);
  std::ifstream comm(directory + "/comm");
  std::getline(comm, thread.name);
  std::int64_t ran = 0;
  std::int64_t waited = 0;
  std::ifstream(directory + "/schedstat") >> ran >> waited;
  thread.ran = Nanos(ran);
  thread.waited = Nanos(waited);
  return thread;
}

Status create_one(FileSystem& files, const std::string& path, const char* what,
                  std::unique_ptr<File>& file) {
  if (path.empty()) return {};
  Result<std::unique_ptr<File>> made = files.open(path, FileSystem::Open::kCreateOrTruncate);
  if (!made.ok()) {
    return made.error().with_context(fmt::format("failed to create {} file at {}", what, path));
  }
  file = std::move(*made);
  return {};
}

Bytes memory_report() {
  char* text = nullptr;
  std::size_t size = 0;
  std::FILE* stream = open_memstream(&text, &size);
  if (stream == nullptr) return {};
  malloc_info(0, stream);
  std::fclose(stream);
  Bytes report(text, size);
  std::free(text);
  return report;
}

void fill(File* file, const char* what, const std::function<Bytes()>& content) {
  if (file == nullptr) return;
  if (const Status written = file->write(0, content()); !written.ok()) {
    log("rqlited", "failed to write {}: {}", what, written.text());
  }
}

}  // namespace

std::string cpu_table(std::vector<ThreadTime> threads, Nanos process, Nanos elapsed) {
  // Threads with equal times are ordered by age. (Clang warns of libstdc++'s stable_sort.)
  std::sort(threads.begin(), threads.end(), [](const ThreadTime& a, const ThreadTime& b) {
    return a.ran != b.ran ? a.ran > b.ran : a.id < b.id;
  });
  std::string text = fmt::format(
      "CPU time by thread, in the {:.1f} s that the process ran.\n\n"
      "{:<16}{:>8}{:>12}{:>12}{:>9}\n",
      seconds(elapsed), "thread", "id", "ran s", "waited s", "share");
  Nanos ended = process;
  for (const ThreadTime& thread : threads) {
    text += row(thread.name, std::to_string(thread.id), thread.ran,
                fmt::format("{:.3f}", seconds(thread.waited)), process);
    ended -= thread.ran;
  }
  // The times are not from the same moment, so the difference may be negative.
  text += row("(ended)", "", std::max(ended, Nanos::zero()), "", process);
  return text + row("(all)", "", process, "", process);
}

std::string cpu_table_of_this_process(Nanos elapsed) {
  std::vector<ThreadTime> threads;
  const Result<std::vector<std::string>> ids = posix_file_system().list("/proc/self/task");
  if (ids.ok()) {
    for (const std::string& id : *ids) threads.push_back(read_thread(id));
  }
  return cpu_table(std::move(threads), cpu_time(), elapsed);
}

Status Profiles::create(FileSystem& files, const Paths& paths) {
  started_ = clock_.now();
  RETURN_IF_ERROR(create_one(files, paths.cpu, "CPU profile", cpu_));
  RETURN_IF_ERROR(create_one(files, paths.memory, "memory profile", memory_));
  return create_one(files, paths.trace, "trace profile", trace_);
}

void Profiles::write(const std::function<Bytes()>& metrics) {
  fill(cpu_.get(), "CPU profile",
       [this] { return cpu_table_of_this_process(clock_.now() - started_); });
  fill(memory_.get(), "memory profile", memory_report);
  fill(trace_.get(), "trace profile", metrics);
}

}  // namespace rqlite::rqlited
