#include "services/undo/commit/sweeper.h"

#include <chrono>
#include <memory>
#include <utility>

#include "common/base/log.h"
#include "services/undo/commit/staging.h"
#include "services/undo/live_store.h"
#include "storage/command/level.h"
#include "storage/replica/store.h"

namespace rqlite::undo {
namespace {

Result<std::vector<Statement>> find_drops(sqlite::Connection& connection,
                                          history::Progress& progress) {
  Attempt attempt(progress);
  Database database(connection, attempt);
  std::vector<Statement> drops;
  for (std::string& each : drop_staging_tables(database)) drops.push_back({std::move(each)});
  RETURN_IF_ERROR(attempt.status());
  return drops;
}

Status sweep(replica::Store& store, history::Service::Context& job, const Clock& clock) {
  LiveStore live(store, {}, job, clock);
  RETURN_IF_ERROR(live.begin_writing());
  RETURN_IF_ERROR(live.open_reader());
  const Result<std::vector<Statement>> drops = find_drops(live.reader(), job.progress());
  if (!drops.ok() || drops->empty()) return drops.status();
  RETURN_IF_ERROR(live.write(*drops).status());
  log("store", "dropped {} staging tables of an undo that did not finish", drops->size());
  return {};
}

}  // namespace

Sweeper::Sweeper(replica::Store& store, history::Service& service, const Clock& clock)
    : store_(store), service_(service), clock_(clock), pause_(clock), thread_("undo-sweep", [this] {
        run();
      }) {}

void Sweeper::run() {
  raft::Index term_start;
  TimePoint due = clock_.now();
  while (pause_.sleep(std::chrono::seconds(1))) {
    if (!store_.member().leads_on() || !store_.member().is_ready()) continue;
    const raft::Index start = store_.view().term_start();
    if ((start == term_start && clock_.now() < due) || !look()) continue;
    term_start = start;
    due = clock_.now() + std::chrono::minutes(10);
  }
}

bool Sweeper::look() {
  const auto reader = store_.database().try_reader();
  if (!reader) return false;
  const auto progress = std::make_shared<history::Progress>();
  const Result<std::vector<Statement>> drops = find_drops(reader->connection(), *progress);
  if (!drops.ok() || drops->empty()) return drops.ok();
  const auto job = [&store = store_, &clock = clock_](history::Service::Context& context) {
    const Status status = sweep(store, context, clock);
    if (!status.ok())
      log("store", "cannot drop the staging tables of an undo yet: {}", status.text());
  };
  return service_.submit("drop staging tables", "", progress, job).ok();
}

}  // namespace rqlite::undo
