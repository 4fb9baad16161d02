#include "cluster/discovery/leader_reporter.h"

#include <optional>
#include <utility>

#include "cluster/discovery/config.h"
#include "common/base/check.h"
#include "common/base/json_text.h"
#include "common/base/log.h"

namespace rqlite::discovery {

Bytes LeaderEntry::to_json() const {
  JsonMembers members;
  members.add_unless_empty("id", id);
  members.add_unless_empty("api_addr", api_addr);
  members.add_unless_empty("addr", addr);
  members.add_unless_empty("founder", founder);
  return members.to_json();
}

Result<LeaderEntry> LeaderEntry::parse(BytesView json) {
  const Result<ConfigObject> object = ConfigObject::parse(json);
  if (!object.ok()) return object.error();
  LeaderEntry entry;
  RETURN_IF_ERROR(object->read("id", entry.id));
  RETURN_IF_ERROR(object->read("api_addr", entry.api_addr));
  RETURN_IF_ERROR(object->read("addr", entry.addr));
  RETURN_IF_ERROR(object->read("founder", entry.founder));
  if (entry.addr.empty()) return Status(Code::kInvalid, "it names no address to join");
  return entry;
}

LeaderReporter::LeaderReporter(std::string key, LeaderEntry own, Dependencies deps)
    : key_(std::move(key)), own_(std::move(own)), value_(own_.to_json()), deps_(std::move(deps)) {
  CHECK(!own_.is_claim());
}

void LeaderReporter::run() {
  do {
    step();
  } while (deps_.sleeper.sleep(kLookInterval));
}

void LeaderReporter::step() {
  if (!deps_.leads()) {
    next_report_.reset();
    last_complaint_.clear();
    return;
  }
  if (!next_report_ || deps_.clock.now() >= *next_report_ || must_write_now()) write();
}

bool LeaderReporter::must_write_now() {
  const Result<std::optional<Bytes>> value = deps_.store.get(key_);
  deps_.figures.count(value.status());
  if (!value.ok()) {
    complain(value.error());
    return false;
  }
  const Result<LeaderEntry> entry = LeaderEntry::parse(value->value_or(""));
  if (entry.ok() && !entry->is_claim()) return false;
  log("disco", "{} {}, although this node leads a cluster: writing it again",
      deps_.store.place(key_),
      !*value ? "is gone" : (entry.ok() ? "is claimed by node " + entry->id : "is malformed"));
  return true;
}

void LeaderReporter::write() {
  const Status status = deps_.store.put(key_, value_);
  deps_.figures.count(status);
  if (!status.ok()) return complain(status);
  last_complaint_.clear();
  if (!std::exchange(next_report_, later(deps_.clock.now(), kReportInterval))) {
    log("disco", "updated Leader API address to {} due to leadership change", own_.api_addr);
  }
}

void LeaderReporter::complain(const Status& why) {
  if (std::exchange(last_complaint_, why.text()) == why.text()) return;
  log("disco", "failed to update discovery service with Leader details: {}", why.text());
}

}  // namespace rqlite::discovery
