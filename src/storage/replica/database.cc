#include "storage/replica/database.h"

#include <functional>

#include "storage/replica/apply/applier.h"
#include "storage/replica/apply/apply_thread.h"
#include "storage/replica/apply/machine.h"
#include "storage/replica/consensus.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/replica/propose/proposer.h"
#include "storage/replica/propose/resource_gauge.h"
#include "storage/replica/reads/reads.h"
#include "storage/replica/reads/staleness.h"

namespace rqlite::replica {

namespace {

// Shorter than the timeout of a node that forwards the question.
constexpr std::chrono::seconds kConfirmTimeout{3};

}  // namespace

class Database::LogForReads final : public Reads::Log {
 public:
  explicit LogForReads(Database& database) : database_(database), parts_(database.parts_) {}

  void confirm(std::vector<std::unique_ptr<raft::Read>> reads) override {
    parts_.consensus.read(std::move(reads));
  }
  void put_barrier(std::unique_ptr<WriteCallback> callback) override {
    database_.write({}, std::move(callback));
  }
  bool lags_by_more_than(Nanos age, raft::Index index) override {
    return parts_.staleness.exceeds(age, index, parts_.clock.now());
  }
  bool is_stalled() override {
    return !parts_.apply_thread.stalled().ok() ||
           parts_.staleness.is_log_stalled(parts_.clock.now());
  }
  bool has_lease(Nanos grace) override { return parts_.consensus.lease().holds(grace); }
  raft::Term applied_term() override { return parts_.machine.now().term; }

 private:
  Database& database_;
  const Parts& parts_;
};

Database::Database(const Parts& parts)
    : parts_(parts),
      log_for_reads_(std::make_unique<LogForReads>(*this)),
      reads_(std::make_unique<Reads>(*log_for_reads_, parts.view, parts.readers, parts.applied,
                                     parts.clock)) {}

Database::~Database() = default;

Status Database::may_write() {
  RETURN_IF_ERROR(parts_.proposer.may_write());
  return parts_.view.has_data();
}

void Database::write(Bytes batch, std::unique_ptr<WriteCallback> callback) {
  if (refuses(batch, *callback)) return;
  parts_.proposer.write(std::move(batch), std::nullopt, std::move(callback));
}

void Database::write_request(Bytes request, const WriteOptions& options,
                             std::unique_ptr<WriteCallback> callback) {
  if (refuses(request, *callback)) return;
  parts_.proposer.write_request(std::move(request), options, std::move(callback));
}

void Database::write(Bytes batch, const command::StreamPlace& place,
                     std::unique_ptr<WriteCallback> callback) {
  if (refuses(batch, *callback)) return;
  parts_.proposer.write(std::move(batch), place, std::move(callback));
}

void Database::hold_writes(std::move_only_function<void(Result<WriteGate::Hold>)> then) {
  parts_.proposer.hold_writes(std::move(then));
}

void Database::refuse_writes(bool refuses) { parts_.proposer.refuse_writes(refuses); }

Nanos Database::time_limit_of(command::UserView user, Nanos timeout) const {
  return parts_.proposer.time_limit_of(user, timeout);
}

void Database::cancel(const Match& match, std::function<void(Result<bool>)> then) {
  if (Status status = parts_.view.leads(); !status.ok()) return then(status);
  const bool is_found = parts_.proposer.long_writes().cancel(
      match, [then](const Status& status) { status.ok() ? then(true) : then(status); });
  if (!is_found) then(false);
}

void Database::write_first(Bytes request, WriteGate::Hold hold,
                           std::unique_ptr<WriteCallback> callback) {
  if (refuses(request, *callback)) return;
  parts_.proposer.write_first(std::move(request), std::move(hold), std::move(callback));
}

bool Database::refuses(const Bytes& batch, WriteCallback& callback) {
  const Status why = parts_.member.has_data();
  // Other nodes do not take writes anyway, and their callers look for the leader.
  if (why.ok() || batch.empty() || !parts_.view.leads().ok()) return false;
  callback.failed(why);
  return true;
}

void Database::confirm(raft::Index index, std::unique_ptr<WriteCallback> callback) {
  if (Status status = parts_.view.leads(); !status.ok()) return callback->failed(status);
  when_applied(index, kConfirmTimeout,
               [callback = std::move(callback), index](const Status& status) {
                 if (status.ok()) return callback->applied(index, {});
                 callback->failed({Code::kUnavailable, "the leader has not applied it yet"});
               });
}

void Database::query(execution::Query query, std::unique_ptr<execution::QuerySink> sink) {
  // The empty database would look like a new one.
  if (const Status status = parts_.member.has_data(); !status.ok())
    return sink->finished(status, {});
  if (query.level != execution::Level::kNone && parts_.member.is_damaged()) {
    return sink->finished({Code::kUnavailable, "the database of this node is being replaced"}, {});
  }
  reads_->query(std::move(query), std::move(sink));
}

bool Database::is_fresh(Nanos age) { return reads_->is_fresh(age, /*is_strict=*/true); }

void Database::on_writer(WriterJob job) {
  parts_.apply_thread.run_between([job = std::move(job)](const Result<Machine*>& machine) {
    if (!machine.ok()) return job(machine.error());
    job((*machine)->writer().for_preflights());
  });
}

void Database::take_view(OnView then) {
  if (auto view = parts_.applier.view_if_idle()) return then(std::move(view));
  parts_.apply_thread.run_between([then = std::move(then)](const Result<Machine*>& machine) {
    if (!machine.ok()) return then(machine.error());
    then((*machine)->take_view());
  });
}

std::uint64_t Database::past_bytes() const { return parts_.snapshotter.past_bytes(); }

raft::Index Database::applied_index() { return parts_.applied.value(); }

void Database::when_applied(raft::Index index, std::chrono::nanoseconds timeout,
                            std::move_only_function<void(const Status&)> then) {
  parts_.applied.when(index, later(parts_.clock.now(), timeout), std::move(then));
}

void Database::when_readable(raft::Index index, std::chrono::nanoseconds timeout,
                             std::move_only_function<void(const Status&)> then) {
  parts_.applied.when_readable(index, later(parts_.clock.now(), timeout), std::move(then));
}

void Database::when_applied_or_stopping(raft::Index index, std::chrono::nanoseconds timeout,
                                        std::move_only_function<void(const Status&)> then) {
  parts_.applied.when_or_stopping(index, later(parts_.clock.now(), timeout), std::move(then));
}

void Database::when_readable_or_stopping(raft::Index index, std::chrono::nanoseconds timeout,
                                         std::move_only_function<void(const Status&)> then) {
  parts_.applied.when_readable_or_stopping(index, later(parts_.clock.now(), timeout),
                                           std::move(then));
}

dedup::QueueSessions::Verdict Database::verdict(std::uint64_t number) {
  dedup::QueueSessions::Verdict known = parts_.outcomes.verdict(parts_.member.raft_id(), number);
  if (known.state != dedup::QueueSessions::Verdict::State::kUnknown) return known;
  // The number may be from before this node's data directory was emptied.
  return parts_.outcomes.verdict(parts_.member.node_id(), number);
}

dedup::QueueSessions::Verdict Database::verdict(std::string_view node_id, std::uint64_t number) {
  return parts_.outcomes.verdict(node_id, number);
}

std::vector<dedup::QueueSessions::FailedRequest> Database::last_failures(std::string_view node_id,
                                                                         std::size_t count) {
  return parts_.outcomes.last_failures(node_id, count);
}

std::vector<dedup::OutcomeRecord> Database::key_records() const {
  return parts_.outcomes.keys().records();
}

Resources Database::resources() {
  Resources now = parts_.gauge.measure(parts_.machine);
  now.is_majority_full = parts_.consensus.is_majority_full();
  return now;
}

}  // namespace rqlite::replica
