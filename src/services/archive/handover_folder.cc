#include "services/archive/handover_folder.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>

#include "common/base/random.h"
#include "common/base/text.h"

namespace rqlite::archive {
namespace {

constexpr const char* kOwnerName = "owner";
constexpr std::string_view kMissedStart = ".missed_";
// A slow response must not hide a handover. After a slower one, the next read gets twice its time.
constexpr Nanos kReadTimeout = std::chrono::seconds(2);

HandoverFolder::Entry entry_named(const std::string& name) {
  using enum HandoverFolder::Kind;
  std::string_view rest = name;
  HandoverFolder::Kind kind = name.ends_with("_starting_0") ? kStarting : kMarker;
  std::uint64_t missed_at = 0;
  if (rest.starts_with(kMissedStart)) {
    kind = kMissed;
    rest.remove_prefix(kMissedStart.size());
    missed_at = to_number(take_until(rest, '_')).value_or(0);
  } else if (rest.starts_with('.')) {
    kind = kHeartbeat;
    rest.remove_prefix(1);
  }
  const std::string cluster(take_until(rest, '_'));
  return {kind, name, cluster, std::string(take_until(rest, '_')),
          static_cast<std::int64_t>(missed_at)};
}

}  // namespace

bool NodeNames::replaces(const std::string& name) const {
  return !name.empty() && std::ranges::count(replaced, name) > 0;
}

HandoverFolder::HandoverFolder(const Bucket& bucket, const Clock& clock)
    : storage_(bucket.storage()),
      folder_(bucket.root() + bucket.prefix_of("handover") + "nodes/"),
      clock_(clock),
      read_timeout_(kReadTimeout) {}

Result<std::optional<std::string>> HandoverFolder::read(const std::string& name) {
  std::string text;
  const auto take = [&](BytesView piece) {
    text += piece;
    return Status();
  };
  const TimePoint began = clock_.now();
  const Status got = storage_.get(path_of(name), take, read_timeout_);
  const Nanos took = clock_.now() - began;
  read_timeout_ = std::clamp<Nanos>(2 * took, kReadTimeout, std::chrono::minutes(1));
  if (got.ok()) return std::optional(text);
  if (backup::is_temporary(got)) return got;
  // Only a listing proves that it is missing.
  const Result<std::vector<std::string>> names = storage_.list_in(folder_, {name});
  if (!names.ok() || !names->empty()) return names.ok() ? got : names.error();
  return std::optional<std::string>();
}

Result<std::optional<HandoverFolder::Owner>> HandoverFolder::read_owner() {
  const Result<std::optional<std::string>> object = read(kOwnerName);
  if (!object.ok()) return object.error();
  if (!*object) return std::optional<Owner>();
  const std::string& text = **object;
  const std::size_t space = std::min(text.find(' '), text.size());
  return std::optional(Owner{text.substr(0, space), std::string(trimmed(text.substr(space)))});
}

Status HandoverFolder::write_owner(const NodeNames& self) {
  return storage_.replace_object(path_of(kOwnerName),
                                 fmt::format("{} {}\n", self.cluster, self.database));
}

Result<std::vector<HandoverFolder::Entry>> HandoverFolder::list() {
  const Result<std::vector<std::string>> names = storage_.list_in(folder_, {});
  if (!names.ok()) return names.error();
  std::vector<Entry> entries;
  for (const std::string& name : *names) {
    if (name != kOwnerName) entries.push_back(entry_named(name));
  }
  return entries;
}

Result<std::string> HandoverFolder::add_marker(const NodeNames& self) {
  std::string name = fmt::format("{}_{}_{}", self.cluster, self.member, random_from_system());
  RETURN_IF_ERROR(storage_.put_object(path_of(name), "This node may have new writes.\n"));
  return name;
}

Status HandoverFolder::put_starting(const NodeNames& self) {
  return storage_.put_object(path_of(fmt::format("{}_{}_starting_0", self.cluster, self.member)),
                             "This node restores a backup.\n");
}

Status HandoverFolder::put_heartbeat(const NodeNames& self) {
  return storage_.replace_object(path_of(fmt::format(".{}_{}_starting", self.cluster, self.member)),
                                 fmt::format("{}\n", clock_.wall_now().time_since_epoch().count()));
}

Status HandoverFolder::put_missed(const Entry& marker) {
  const std::string name =
      fmt::format("{}{:013}_{}_{}", kMissedStart, unix_milliseconds_of(clock_.wall_now()),
                  marker.cluster, marker.member);
  return storage_.put_object(path_of(name), "A new cluster has not waited for this node.\n");
}

}  // namespace rqlite::archive
