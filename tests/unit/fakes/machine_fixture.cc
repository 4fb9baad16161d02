#include "fakes/machine_fixture.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <cstdlib>
#include <map>

#include "storage/raft/members.h"
#include "storage/replica/members/membership.h"
#include "storage/snapshot/recovery.h"

namespace rqlite::replica {
namespace {

// No snapshot takes more steps than this.
constexpr int kRoundsMax = 100'000;

class Collect final : public WriteCallback {
 public:
  explicit Collect(std::vector<command::RequestResult>& to) : to_(to) {}
  void applied(raft::Index, std::vector<command::RequestResult> results) override {
    to_ = std::move(results);
  }
  void failed(const Status& why) override {
    to_.clear();
    to_.emplace_back().error = "failed: " + why.text();
  }

 private:
  std::vector<command::RequestResult>& to_;
};

std::string quoted_rows(sqlite3* database, const std::string& sql) {
  std::string text;
  char* error = nullptr;
  sqlite3_exec(
      database, sql.c_str(),
      [](void* to, int columns, char** values, char**) {
        auto& out = *static_cast<std::string*>(to);
        for (int i = 0; i < columns; i++) out.append(values[i] ? values[i] : "NULL").append("|");
        out += '\n';
        return 0;
      },
      &text, &error);
  if (error != nullptr) text += std::string("error: ") + error;
  sqlite3_free(error);
  return text;
}

}  // namespace

std::string text_of(const command::RequestResult& result) {
  std::string text = result.error.empty() ? "" : "request: " + result.error + "\n";
  if (result.key == command::RequestResult::Key::kReplayed) text += "replayed:\n";
  for (const command::StatementResult& each : result.statements) {
    text += fmt::format("{} id {} rows {}", each.error, each.last_insert_id, each.rows_affected);
    if (each.rows) {
      text += fmt::format(" returned {} {} of {}", each.rows->count, each.rows->values,
                          fmt::join(each.rows->columns, ","));
    }
    text += '\n';
  }
  return text + result.session;
}

std::string text_of(const std::vector<command::RequestResult>& results) {
  std::string text;
  for (const command::RequestResult& each : results) text += text_of(each);
  return text;
}

std::string sql_of(const TestEntry& entry) {
  std::string text;
  for (const TestRequest& request : entry) {
    text += request.unified ? "unified " : "";
    text += request.transaction ? "transaction" : "request";
    if (request.origin) {
      text += fmt::format(" of member {} epoch {} number {} answered below {}",
                          request.origin->member, request.origin->epoch, request.origin->number,
                          request.origin->answered_below);
    }
    if (request.runs_max != UINT64_MAX) text += fmt::format(" of {} statements", request.runs_max);
    if (request.is_all_or_nothing) text += ", all or nothing,";
    if (request.is_of_tool) text += " through MCP";
    if (!request.user.name.empty()) text += " of " + request.user.name;
    if (request.setup) text += " of a script after " + *request.setup;
    text += request.key.empty() ? ":\n" : " " + request.key + ":\n";
    for (const std::string& sql : request.sql) text += "  " + sql + "\n";
  }
  return text;
}

// The text form of a replacement entry.
constexpr std::string_view kReplace = "replace by ";
constexpr std::uint64_t kFile = 7;

// The SQL that creates the new database, if `entry` is a replacement; else empty.
std::string replacing_sql(const TestEntry& entry) {
  if (entry.size() != 1 || entry[0].sql.size() != 1 || !entry[0].sql[0].starts_with(kReplace)) {
    return {};
  }
  return entry[0].sql[0].substr(kReplace.size());
}

const Bytes& image_of(const std::string& sql) {
  static std::map<std::string, Bytes> made;
  if (const auto found = made.find(sql); found != made.end()) return found->second;
  SimFileSystem files;
  SimVfs vfs(files);
  CHECK(files.make_directories("/data").ok());
  {
    sqlite::EntryVfs entry_vfs(vfs.name());
    auto writer = sqlite::Connection::open_writer("/data/image", entry_vfs, false);
    CHECK(writer.ok() && (*writer)->execute(sql).ok() && (*writer)->checkpoint_passive().ok());
  }
  return made.emplace(sql, *files.read_file("/data/image")).first->second;
}

// The text form of a replacement through the log: the kind of entry; the file; "number/count" for a
// piece; the SQL.
constexpr std::string_view kPiece = "piece";
constexpr std::string_view kPutInPlace = "put in place";
constexpr std::string_view kGiveUp = "give up";
constexpr std::string_view kNewTerm = "new term";

// The command of such an entry; nullopt for other entries.
std::optional<Bytes> command_of_piece(const TestEntry& entry) {
  if (entry.size() != 1 || entry[0].sql.size() != 4) return std::nullopt;
  const std::vector<std::string>& words = entry[0].sql;
  if (words[0] != kGiveUp && words[0] != kPutInPlace && words[0] != kPiece) return std::nullopt;
  const command::Header header{.unix_milliseconds = 1, .seed = 1};
  const std::uint64_t file = std::stoull(words[1]);
  if (words[0] == kGiveUp) {
    return command::encode_command(command::Piece{file, 0, {}}, header);
  }
  const Bytes& image = image_of(words[3]);
  if (words[0] == kPutInPlace) {
    return command::encode_command(command::Replacement{file, image.size()}, header);
  }
  const std::size_t slash = words[2].find('/');
  const std::uint64_t number = std::stoull(words[2].substr(0, slash));
  const std::uint64_t count = std::stoull(words[2].substr(slash + 1));
  const std::uint64_t begin = image.size() * (number - 1) / count;
  const std::uint64_t end = image.size() * number / count;
  return command::encode_command(
      command::Piece{file, begin, BytesView(image).substr(begin, end - begin)}, header);
}

bool is_new_term(const TestEntry& entry) {
  return entry.size() == 1 && entry[0].sql.size() == 1 && entry[0].sql[0] == kNewTerm;
}

constexpr std::string_view kLevelRises = "level rises";
constexpr std::string_view kErasure = "history is erased";

// The text form of a membership change.
constexpr std::string_view kComes = "member comes: ";
constexpr std::string_view kGoes = "member goes: ";

// The members after the change `entry`, and the added one, if any; nullopt for other entries.
struct Change {
  raft::Members members;
  Bytes context;
};
std::optional<Change> change_of(const TestEntry& entry, raft::Members members) {
  if (entry.size() != 1 || entry[0].sql.size() != 1) return std::nullopt;
  const std::string_view text = entry[0].sql[0];
  const bool comes = text.starts_with(kComes);
  if (!comes && !text.starts_with(kGoes)) return std::nullopt;
  const raft::RaftId id(std::stoull(std::string(text.substr(text.find(':') + 1))));
  if (!comes) {
    std::erase(members.voters, id);
    return Change{std::move(members), {}};
  }
  if (!members.contains(id)) members.voters.push_back(id);
  return Change{std::move(members),
                encode_membership_change({id, {"m" + id.to_string(), "localhost:1"}})};
}

TestEntry member_comes(std::uint64_t id) { return {{{std::string(kComes) + std::to_string(id)}}}; }
TestEntry member_goes(std::uint64_t id) { return {{{std::string(kGoes) + std::to_string(id)}}}; }

TestEntry forwarded(TestEntry entry, const command::Origin& origin) {
  entry.front().origin = origin;
  return entry;
}

TestEntry replacement_by(const std::string& sql) {
  return {{.sql = {std::string(kReplace) + sql}}};
}

TestEntry piece_of(const std::string& sql, std::uint64_t file, int number, int count) {
  return {{.sql = {std::string(kPiece), std::to_string(file), fmt::format("{}/{}", number, count),
                   sql}}};
}

TestEntry replacement_by_pieces(const std::string& sql, std::uint64_t file) {
  return {{.sql = {std::string(kPutInPlace), std::to_string(file), "", sql}}};
}

TestEntry give_up(std::uint64_t file) {
  return {{.sql = {std::string(kGiveUp), std::to_string(file), "", ""}}};
}

TestEntry level_rises(std::uint32_t level) {
  return {{.sql = {std::string(kLevelRises), std::to_string(level)}}};
}

TestEntry history_is_erased() { return {{.sql = {std::string(kErasure)}}}; }

TestEntry new_term() { return {{.sql = {std::string(kNewTerm)}}}; }

Status MachineOnDisk::put_aside(const TestEntry& entry) {
  const std::string sql = replacing_sql(entry);
  return sql.empty() ? Status() : put_aside_file(image_of(sql), kFile);
}

Status MachineOnDisk::put_aside_file(BytesView content, std::uint64_t number) {
  for (const std::string& folder : {paths_.set_aside(), paths_.scratch()}) {
    RETURN_IF_ERROR(files_.make_directories(folder));
  }
  auto file = files_.open(paths_.set_aside(number), FileSystem::Open::kCreateOrTruncate);
  if (!file.ok()) return file.error();
  RETURN_IF_ERROR((*file)->write(0, content));
  RETURN_IF_ERROR((*file)->sync_data());
  return files_.sync_directory(paths_.set_aside());
}

MachineOnDisk::Sent MachineOnDisk::send() {
  Sent sent{snapshotter_->last(), *files_.read_file(paths_.main()), {}, {}};
  if (const auto& incoming = sent.record.state.incoming) {
    sent.incoming = files_.read_file(paths_.set_aside(incoming->file))->substr(0, incoming->bytes);
  }
  // Read the journal as the receiver does.
  auto journal = dedup::OutcomeJournal::open(
      files_, paths_.raft(), sent.record.state.journal,
      [&](dedup::OutcomeRecord each) { sent.kept.push_back(std::move(each)); });
  CHECK(journal.ok());
  return sent;
}

Result<snapshot::ReceivedSnapshot> MachineOnDisk::receive(const Sent& sent) {
  RETURN_IF_ERROR(put_aside_file(sent.file, kFile));
  snapshot::ReceivedSnapshot received{
      sent.record, sent.kept, command::Replacement{kFile, sent.file.size()}, {}};
  if (sent.record.state.incoming) {
    constexpr std::uint64_t kIncoming = 8;
    RETURN_IF_ERROR(put_aside_file(sent.incoming, kIncoming));
    received.incoming = command::Replacement{kIncoming, sent.incoming.size()};
  }
  return received;
}

Status MachineOnDisk::install(const Sent& sent) {
  const Result<snapshot::ReceivedSnapshot> received = receive(sent);
  if (!received.ok()) return received.error();
  RETURN_IF_ERROR(machine_->install(*received));
  return poll();
}

Bytes batch_of(const TestEntry& entry) {
  Bytes batch;
  for (const TestRequest& request : entry) {
    Bytes alone;
    {
      command::RequestBuilder builder(alone,
                                      {.transaction = request.transaction,
                                       .unified = request.unified,
                                       .script = request.setup.has_value(),
                                       .keeps_session = request.setup.has_value(),
                                       .is_all_or_nothing = request.is_all_or_nothing,
                                       .is_of_tool = request.is_of_tool},
                                      request.key);
      if (request.setup) builder.set_session({.setup = *request.setup});
      builder.set_user(request.user.view());
      for (const std::string& sql : request.sql) builder.begin_statement(sql);
    }
    if (request.runs_max != UINT64_MAX) alone = command::limited_to(alone, request.runs_max);
    batch += alone;
  }
  return batch;
}

Bytes command_of(const TestEntry& entry, std::uint64_t index, bool foreign_keys) {
  if (change_of(entry, {}) || is_new_term(entry)) return {};
  if (std::optional<Bytes> piece = command_of_piece(entry)) return *std::move(piece);
  if (entry.size() == 1 && entry[0].sql.front() == kLevelRises) {
    const auto level = static_cast<std::uint32_t>(std::stoul(entry[0].sql[1]));
    return command::encode_command(command::LevelRaise{level, "v99"}, {});
  }
  if (entry.size() == 1 && entry[0].sql.front() == kErasure) {
    return command::encode_command(command::HistoryErasure(), {});
  }
  if (const std::string sql = replacing_sql(entry); !sql.empty()) {
    return command::encode_command(command::Replacement{kFile, image_of(sql).size()},
                                   {.unix_milliseconds = 1, .seed = index});
  }
  // CURRENT_TIMESTAMP shows seconds, so entries are one apart.
  command::Header header = {
      .unix_milliseconds = 1'700'000'000'000 + 1000 * static_cast<std::int64_t>(index),
      .seed = index * 7919};
  if (!entry.empty() && entry[0].budget != sqlite::Budget()) {
    header.level = entry[0].level;
    header.foreign_keys = foreign_keys;
    header.budget = entry[0].budget;
    header.growth = entry[0].growth;
  }
  if (!entry.empty() && entry[0].origin) {
    return command::encode_command(batch_of(entry), header, *entry[0].origin);
  }
  return command::encode_command(batch_of(entry), header,
                                 command::StreamPlace{1, first_number(index), first_number(index)});
}

Status MachineOnDisk::open() {
  RETURN_IF_ERROR(files_.make_directories(paths_.raft()));
  snapshot::SnapshotRecord founded;
  founded.index = raft::Index(1);
  founded.conf_state = raft::encode_members({.voters = {raft::RaftId(1)}, .learners = {}});
  founded.state.members.emplace(raft::RaftId(1), snapshot::Member{"m1", "localhost:1"});
  Result<SlotFile> slot =
      SlotFile::open(files_, paths_.snapshot(), encode_snapshot_record(founded));
  if (!slot.ok()) return slot.error();
  slot_.emplace(std::move(*slot));
  Result<snapshot::SnapshotRecord> record = recover_database(files_, paths_, *slot_, vfs_.name());
  if (!record.ok()) return record.error();
  auto writer = execution::Writer::open(
      {.path = paths_.main(),
       .connection = {.foreign_keys = options_.foreign_keys, .base_vfs = wal_vfs_.name()},
       .capture = capture_ ? &*capture_ : nullptr,
       .clock = clock_},
      record->state.session);
  if (!writer.ok()) return writer.error();
  writer_ = std::move(*writer);
  outcomes_ = std::make_unique<dedup::ClientSessions>();
  outcomes_->restore(record->state.positions, known_nodes(record->state));
  auto journal = dedup::OutcomeJournal::open(
      files_, paths_.raft(), record->state.journal,
      [this](dedup::OutcomeRecord each) { EXPECT_TRUE(outcomes_->restore(std::move(each))); },
      options_.rewrite_journal_from);
  if (!journal.ok()) return journal.error();
  journal_ = std::move(*journal);
  auto snapshotter = snapshot::Snapshotter::open({files_,
                                                  helper_,
                                                  copier_,
                                                  *writer_,
                                                  *slot_,
                                                  *outcomes_,
                                                  *journal_,
                                                  clock_,
                                                  [this] { woken_ = true; },
                                                  [](const snapshot::SnapshotRecord&, bool) {},
                                                  [](bool) {},
                                                  [this] { reads_ended_++; },
                                                  {},
                                                  options_.observer,
                                                  {},
                                                  options_.await_reads},
                                                 paths_, options_.snapshots, *record, wal_vfs_);
  if (!snapshotter.ok()) return snapshotter.error();
  snapshotter_ = std::move(*snapshotter);
  applied_ = std::make_unique<AppliedIndex>();
  for (const std::string& folder : {paths_.set_aside(), paths_.scratch()}) {
    RETURN_IF_ERROR(files_.make_directories(folder));
  }
  set_aside_ = std::make_unique<snapshot::SetAside>(files_, paths_, vfs_.name(), no_extensions_);
  machine_ = std::make_unique<Machine>(
      *writer_, *snapshotter_, *set_aside_, *applied_, *outcomes_, *record, raft::RaftId(1),
      Machine::Options{.groups = {options_.group_max, options_.reconnects},
                       .level_max = options_.level_max,
                       .level_min = options_.level_min,
                       .changes = options_.changes,
                       .measure = options_.measure});
  return {};
}

void MachineOnDisk::close() {
  while (!helper_.idle()) helper_.run_one();
  machine_.reset();
  snapshotter_.reset();
  journal_.reset();
  outcomes_.reset();
  writer_.reset();
  applied_.reset();
  slot_.reset();
}

Status MachineOnDisk::apply(const TestEntry& entry) { return apply_batch({entry}); }

Status MachineOnDisk::apply_batch(const std::vector<TestEntry>& entries) {
  std::vector<raft::Committed> batch;
  RETURN_IF_ERROR(put_aside(entries.front()));
  results = std::vector<std::vector<command::RequestResult>>(entries.size());
  Bytes conf_state = machine_->now().conf_state;
  std::uint64_t next = index();
  raft::Term term = std::max(machine_->now().term, raft::Term(1));
  for (const TestEntry& entry : entries) {
    next++;
    if (is_new_term(entry)) term = raft::Term(term.value() + 1);
    raft::Committed committed{.index = raft::Index(next + 1),
                              .term = term,
                              .kind = raft::EntryKind::kNormal,
                              .proposal = nullptr,
                              .data = {},
                              .conf_state = {},
                              .context = {}};
    if (auto change = change_of(entry, raft::decode_members(conf_state))) {
      conf_state = raft::encode_members(change->members);
      committed.kind = raft::EntryKind::kChange;
      committed.conf_state = conf_state;
      committed.context = std::move(change->context);
    } else {
      committed.proposal =
          std::make_unique<WriteProposal>(command_of(entry, next, options_.foreign_keys),
                                          std::make_unique<Collect>(results[batch.size()]));
    }
    batch.push_back(std::move(committed));
  }
  RETURN_IF_ERROR(machine_->apply(std::move(batch)));
  helper_.run_one();
  return poll();
}

Status MachineOnDisk::poll() {
  do {
    woken_ = false;
    RETURN_IF_ERROR(machine_->poll_snapshots());
  } while (woken_);
  return {};
}

Status MachineOnDisk::snapshot() {
  bool ended = false;
  Status outcome;
  snapshotter_->request([&](const snapshot::Snapshotter::Outcome& done) {
    ended = true;
    outcome = done.status;
  });
  for (int i = 0; !ended; i++) {
    if (i == kRoundsMax) return {Code::kFailed, "the snapshot does not end"};
    // The snapshot before this one may have failed, after which the next attempt waits.
    if (i > 0 && snapshotter_->is_idle()) clock_.advance(std::chrono::milliseconds(100));
    RETURN_IF_ERROR(poll());
    helper_.run_one();
  }
  return outcome;
}

std::unique_ptr<snapshot::FrozenMain> MachineOnDisk::freeze(snapshot::MainFileReader reader) {
  constexpr std::chrono::seconds kPatience(1);
  bool ended = false;
  std::unique_ptr<snapshot::FrozenMain> frozen;
  snapshotter_->freeze(kPatience, reader,
                       [&](Result<std::unique_ptr<snapshot::FrozenMain>> result) {
                         ended = true;
                         if (result.ok()) frozen = std::move(*result);
                       });
  for (int i = 0; !ended && i < kRoundsMax && poll().ok(); i++) {
    if (!helper_.idle()) {
      helper_.run_one();
    } else if (!std::exchange(woken_, false) && !ended) {
      clock_.advance(kPatience);
    }
  }
  return frozen;
}

Status MachineOnDisk::begin_snapshot() {
  snapshotter_->request([](const snapshot::Snapshotter::Outcome&) {});
  return poll();
}

std::string MachineOnDisk::dump() { return dump_database(paths_.main(), wal_vfs_.name()); }

std::string MachineOnDisk::kept() {
  std::string text;
  const dedup::SessionPositions positions = outcomes_->positions();
  for (const dedup::StreamPosition& each : positions.streams) {
    text += fmt::format("stream {} {} to {}, at {}, failures from {}\n", each.node_id, each.epoch,
                        each.last, each.used.to_string(), each.failures_from);
  }
  for (const dedup::SenderPosition& each : positions.senders) {
    text += fmt::format("member {} epoch {} from {}, answered below {}\n", each.member.to_string(),
                        each.epoch, each.begun.to_string(), each.answered_below);
  }
  if (const std::optional<snapshot::IncomingFile>& incoming = machine_->now().state.incoming) {
    text += fmt::format("file {}: {} bytes, in term {}\n", incoming->file, incoming->bytes,
                        incoming->term.to_string());
  }
  for (const dedup::OutcomeRecord& record : outcomes_->records()) {
    const dedup::KeptOutcome outcome = dedup::read_record(*record).value();
    text += fmt::format("{}{}: {} bytes, {}\n", outcome.key, outcome.number, outcome.result.size(),
                        outcome.fingerprint.low + outcome.member.value());
  }
  return text;
}

std::string dump_database(const std::string& path, const char* vfs) {
  sqlite3* database = nullptr;
  if (sqlite3_open_v2(path.c_str(), &database, SQLITE_OPEN_READONLY, vfs) != SQLITE_OK) {
    const std::string error = sqlite3_errmsg(database);
    sqlite3_close(database);
    return "cannot open: " + error;
  }
  sqlite3_db_config(database, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  std::string text = quoted_rows(database, "PRAGMA integrity_check");
  text += quoted_rows(database, "SELECT type, name, sql FROM sqlite_schema ORDER BY type, name");
  const std::string tables = quoted_rows(
      database,
      "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage > 0 ORDER BY name");
  for (std::size_t at = 0; at < tables.size();) {
    const std::size_t end = tables.find('|', at);
    const std::string name = tables.substr(at, end - at);
    text += name + ":\n" + quoted_rows(database, "SELECT * FROM \"" + name + "\" ORDER BY 1");
    at = end + 2;
  }
  sqlite3_close(database);
  return text;
}

}  // namespace rqlite::replica
