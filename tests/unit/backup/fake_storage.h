#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "services/backup/storage.h"
#include "services/backup/uploader.h"

namespace rqlite::backup {

class FakeDatabase final : public Database {
 public:
  bool leads() override { return is_leader; }
  bool led_last() override { return is_leader || was_last_leader; }
  Version version() override { return now; }
  std::optional<Origin> origin() override { return restored; }
  std::uint64_t seen() override { return now.index + 2; }  // two entries that change nothing
  std::uint64_t term_start() override { return term_began; }
  Status confirm_leadership() override { return of_confirmation; }
  Result<Copied> copy(const CopyOptions& options, const OnPiece& take) override {
    if (failures > 0) {
      failures--;
      return Status(Code::kUnavailable, "readers");
    }
    const WallTime at = clock == nullptr ? WallTime() : clock->wall_now();
    if (on_copy) on_copy();
    RETURN_IF_ERROR(take(options.vacuum ? "vacuumed" : content));
    return Copied{at, options.checks ? of_check : Status()};
  }
  Status check_copy(const std::string& path) override {
    checked = path;
    return of_copy;
  }

  const Clock* clock = nullptr;  // dates the copies
  bool is_leader = true;
  bool was_last_leader = false;
  Version now{5, "c"};
  std::optional<Origin> restored;
  std::uint64_t term_began = UINT64_MAX;
  Status of_confirmation;
  int failures = 0;
  Bytes content = "content";
  Status of_check;  // of copy()
  std::function<void()> on_copy;
  std::string checked;  // the last copy
  Status of_copy;
};

class FakeStorage final : public Storage {
 public:
  Result<std::optional<Stored>> find(const std::string& name) override {
    asked.push_back(name);
    if (!find_failure.ok()) return find_failure;
    if (!objects.contains(name)) return std::optional<Stored>();
    return std::optional(Stored{versions[name], std::to_string(versions[name].index), false,
                                times.contains(name) ? times[name] : stored_at});
  }
  Status put(const std::string& name, File& content, const Version& version,
             const std::optional<Stored>& replaced) override {
    if (!failure.ok()) return failure;
    EXPECT_EQ(replaced, *find(name));
    Bytes bytes(*content.size(), '\0');
    EXPECT_EQ(*content.read(0, bytes.data(), bytes.size()), bytes.size());
    add(name, version, bytes);
    if (clock != nullptr) times[name] = clock->wall_now();
    if (on_put) on_put();
    return {};
  }
  Result<std::vector<std::string>> list() override {
    if (!list_failure.ok()) return list_failure;
    return names();
  }
  Result<std::vector<std::string>> list_in(const std::string& folder,
                                           const NameRange& range) override {
    if (!list_failure.ok()) return list_failure;
    listed_folders++;
    std::vector<std::string> paths = names();
    for (std::string& path : paths) path = path.substr(0, path.find('/', folder.size()));
    return range.select(paths, folder);
  }
  Status check_space(std::uint64_t bytes) override {
    return bytes <= free_bytes ? Status() : Status(Code::kDiskFull, "full");
  }
  Status remove(const std::string& name) override {
    objects.erase(name);
    return {};
  }
  Status get(const std::string& name, const OnPiece& take, std::chrono::nanoseconds) override {
    if (!failure.ok()) return failure;
    return objects.contains(name) ? take(objects[name]) : Status(Code::kFailed, "404");
  }

  void add(const std::string& name, const Version& version, const Bytes& content = "earlier") {
    objects[name] = content;
    versions[name] = version;
  }
  [[nodiscard]] std::vector<std::string> names() const {
    std::vector<std::string> names;
    for (const auto& [name, content] : objects) names.push_back(name);
    return names;
  }

  std::vector<std::string> asked;  // of find()
  Status failure;                  // of put() and get()
  int listed_folders = 0;
  Status find_failure;
  Status list_failure;
  WallTime stored_at;            // of all objects that are not in `times`
  const Clock* clock = nullptr;  // if set, put() adds to `times`
  std::map<std::string, WallTime> times;
  std::uint64_t free_bytes = UINT64_MAX;
  std::function<void()> on_put;
  std::map<std::string, Bytes> objects;
  std::map<std::string, Version> versions;
};

}  // namespace rqlite::backup
