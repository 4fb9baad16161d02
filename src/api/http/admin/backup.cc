#include "api/http/admin/backup.h"

#include <optional>
#include <utility>

#include "api/http/request_options.h"
#include "common/base/bytes.h"
#include "common/base/file_system.h"
#include "common/base/gzip.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/net/connection_reply.h"
#include "storage/replica/data_directory.h"
#include "storage/replica/database.h"
#include "storage/replica/members/cluster_member.h"
#include "storage/sqlite/files/free_pages.h"
#include "storage/sqlite/maintenance.h"
#include "storage/sqlite/text/dump.h"

namespace rqlite::http {
namespace {

using namespace std::chrono_literals;

// How long a backup waits for another backup, or for long reads that block the snapshot.
constexpr auto kPatience = 10s;

// The offset of the format versions in SQLite's file header, and their value for a database with a
// rollback journal, the only kind that some tools can read.
constexpr std::size_t kFormatVersionsAt = 18;
constexpr BytesView kRollbackJournal("\x01\x01", 2);

enum class Format { kBinary, kDelete, kSql };

struct Options {
  Format format = Format::kBinary;
  bool vacuum = false;
  bool compress = false;
  std::vector<std::string> tables;

  [[nodiscard]] bool needs_connection() const { return vacuum || format == Format::kSql; }
};

// Splits "a, b,,c" into a, b and c.
std::vector<std::string> names_in(std::string_view list) {
  std::vector<std::string> names;
  while (!list.empty()) {
    const std::string_view name = trimmed(take_until(list, ','), " \t\r\n");
    if (!name.empty()) names.emplace_back(name);
  }
  return names;
}

Options options_of(const net::Parameters& parameters) {
  Options options;
  const std::string format = to_lower(parameters.text("fmt", "binary"));
  if (format == "sql") options.format = Format::kSql;
  if (format == "delete") options.format = Format::kDelete;
  options.vacuum = parameters.has("vacuum");
  options.compress = parameters.has("compress");
  options.tables = names_in(parameters.text("tables", ""));
  return options;
}

std::string_view media_type(Format format) {
  return format == Format::kSql ? "application/sql" : "application/octet-stream";
}

// Sends the body of the response, compressed if the client asked for that. The response begins with
// the first piece, so that an earlier failure still gets its own status.
class BackupReply {
 public:
  BackupReply(Options options, std::shared_ptr<net::Reply> reply, OnRejected on_rejected,
              std::function<void()> done)
      : options_(std::move(options)),
        reply_(std::move(reply)),
        on_rejected_(std::move(on_rejected)),
        done_(std::move(done)) {
    if (options_.compress) gzip_.emplace();
  }

  [[nodiscard]] const Options& options() const { return options_; }

  // Calls `on_progress` before each piece. A client that stops reading is then disconnected,
  // because it would keep `on_progress` from ending the backup.
  void watch(OnBackupProgress on_progress) { on_progress_ = std::move(on_progress); }

  // Makes a write() that waits for the client fail. From any thread.
  void cut_off() { reply_->cut_body(); }

  // The size of the whole body, before the first write().
  void expect(std::uint64_t bytes) {
    total_bytes_ = bytes;
    if (!gzip_) length_ = bytes;
  }

  Status write(BytesView piece) {
    if (on_progress_) RETURN_IF_ERROR(on_progress_(done_bytes_, total_bytes_));
    done_bytes_ += piece.size();
    if (gzip_) {
      gzip_->add(piece, waiting_);
    } else {
      waiting_ += piece;
    }
    return waiting_.size() < net::Outflow::kPieceBytes ? Status() : send();
  }

  // Ends the response. On failure, the client gets the reason if the response has not begun;
  // otherwise the body is cut short, so that it does not look complete.
  void finish(const Status& status) {
    if (!status.ok()) {
      if (stream_) return;
      if (status.code() == Code::kInvalid)
        return reply_->send(net::Response::text(400, status.text()));
      if (on_rejected_) return on_rejected_(status);
      return reply_->send(net::Response::text(500, status.text()));
    }
    if (gzip_) gzip_->finish(waiting_);
    if (!send().ok()) return;
    done_();  // before the client sees the end
    stream_->finish();
  }

 private:
  Status send() {
    Bytes piece = std::exchange(waiting_, {});
    if (stream_) {
      return stream_->write(piece) ? Status() : Status(Code::kUnavailable, "the client is gone");
    }
    net::Response head{200, media_type(options_.format), {}, std::move(piece), length_};
    head.is_patient = !on_progress_;  // the client may write to tape
    stream_ = reply_->begin(std::move(head));
    return {};
  }

  const Options options_;
  const std::shared_ptr<net::Reply> reply_;
  const OnRejected on_rejected_;
  const std::function<void()> done_;
  OnBackupProgress on_progress_;
  std::uint64_t done_bytes_ = 0;
  std::uint64_t total_bytes_ = 0;
  std::optional<Gzip> gzip_;
  std::optional<std::uint64_t> length_;
  Bytes waiting_;
  std::unique_ptr<net::BodyStream> stream_;
};

// Sends all of `file`, a FrozenMain or a File.
template <typename Source>
Status send_file(Source& file, BackupReply& to) {
  const Result<sqlite::FileView> view = sqlite::view_without_free_content(file);
  if (!view.ok()) return view.error();
  to.expect(view->size);
  return read_in_pieces(*view, 0, view->size, net::Outflow::kPieceBytes, "the database file",
                        [&](std::uint64_t offset, Bytes& piece) {
                          if (offset == 0 && to.options().format == Format::kDelete) {
                            piece.replace(kFormatVersionsAt, kRollbackJournal.size(),
                                          kRollbackJournal);
                          }
                          return to.write(piece);
                        });
}

// Sends a dump or a vacuumed copy.
Status send_rebuilt(replica::DataDirectory& directory, sqlite::Connection& connection,
                    BackupReply& to) {
  if (to.options().format == Format::kSql) {
    return sqlite::write_dump(connection, to.options().tables,
                              [&to](std::string_view piece) { return to.write(piece); });
  }
  const Result<std::unique_ptr<File>> copy =
      sqlite::vacuumed_copy(connection, directory.files(), directory.scratch_path());
  return copy.ok() ? send_file(**copy, to) : copy.error();
}

Status check_backup_options(const net::Parameters& parameters) {
  const std::string_view format = parameters.text("fmt", "");
  if (!is_one_of(format, {"", "binary", "delete", "sql"})) {
    return invalid("fmt must be binary, delete or sql, not " + json_string(format));
  }
  const Options options = options_of(parameters);
  if (options.vacuum && options.format != Format::kBinary) return invalid("invalid backup format");
  if (!parameters.has("tables")) return {};
  // The client would get all tables.
  if (options.format != Format::kSql) return invalid("tables requires fmt=sql");
  return options.tables.empty() ? invalid("tables needs names, separated by commas") : Status();
}

// If it returns true, it has answered.
bool refuses_backup(LocalNode&, net::Request& request, net::Reply& reply) {
  const Status status = check_backup_options(request.parameters);
  return !status.ok() && refuse_with(net::Response::text(400, status.text()), reply);
}

void backup_here(LocalNode& node, const net::Request& request, std::shared_ptr<net::Reply> reply,
                 Attempt attempt) {
  // If it is set, only the leader may answer.
  OnRejected& on_rejected = attempt.on_rejected;
  Options options = options_of(request.parameters);
  if (!node.is_open()) return reply->send(not_open_yet());
  replica::ClusterMember& member = node.member();
  if (on_rejected && !member.is_leader()) return on_rejected({Code::kNotLeader, "not leader"});
  // A backup of the empty database could replace a good one.
  if (const Status data = member.has_data(); !data.ok()) {
    return on_rejected ? on_rejected(data) : reply->send(retry_later(data.text()));
  }
  // A new leader may not have applied yet what its predecessor acknowledged.
  if (on_rejected && !member.is_ready())
    return on_rejected({Code::kUnavailable, "store not ready"});
  if (!request.parameters.has("noleader") && !member.has_leader()) {
    return reply->send(leader_not_found(node.counters()));
  }
  auto to = std::make_shared<BackupReply>(std::move(options), std::move(reply),
                                          std::move(on_rejected), [&node] {
                                            node.counters().add(StoreCounter::kBackups);
                                            node.note_backup();
                                          });
  if (to->options().needs_connection()) {
    return node.database().on_reader(
        [&node, to](const Result<execution::ReaderPool::Reader>& reader) {
          if (!reader.ok()) return to->finish(reader.error());
          // A vacuumed copy is sent after its read.
          if (to->options().format == Format::kSql) reader->on_stuck([to] { to->cut_off(); });
          to->finish(send_rebuilt(node.directory(), reader->connection(), *to));
        });
  }
  const auto send = [&node, to](Result<std::unique_ptr<snapshot::FrozenMain>> frozen) {
    if (!frozen.ok()) {
      // The backup has already waited. Unlike kUnavailable, kFull does not make a forwarding node
      // retry.
      const bool waited = frozen.error().code() == Code::kUnavailable;
      const Status why = waited ? Status(Code::kFull, frozen.error().text()) : frozen.error();
      return to->finish(why.with_context("pre-backup snapshot failed"));
    }
    // Sending is as slow as the client, so it leaves the apply thread.
    const std::shared_ptr<snapshot::FrozenMain> file = std::move(*frozen);
    node.database().on_reader([file, to](const Result<execution::ReaderPool::Reader>& reader) {
      to->finish(reader.ok() ? send_file(*file, *to) : reader.error());
    });
  };
  node.directory().freeze(kPatience, snapshot::MainFileReader::kBackup, send);
}

ProxyOptions backup_proxy_options(LocalNode& node, const net::Request& request) {
  const auto on_failure = [&node](const Status& why) {
    return why.code() == Code::kNoLeader ? leader_not_found(node.counters())
                                         : net::Response::text(500, why.text());
  };
  return {.on_failure = on_failure,
          .redirect_type = media_type(options_of(request.parameters).format)};
}

}  // namespace

Operation backup_operation() {
  return {.refuses = refuses_backup, .run = backup_here, .proxy_options = backup_proxy_options};
}

void local_backup(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (!refuses_backup(node, request, *reply)) backup_here(node, request, std::move(reply), {});
}

BackupOfCopy accept_backup_of_copy(LocalNode& node, net::Request& request,
                                   const std::shared_ptr<net::Reply>& reply) {
  if (refuses_backup(node, request, *reply)) return {};
  const Options options = options_of(request.parameters);
  return [&node, options, reply](File& file, sqlite::Connection& connection,
                                 OnBackupProgress on_progress) {
    BackupReply to(options, reply, nullptr, [] {});
    to.watch(std::move(on_progress));
    Status status = options.needs_connection() ? send_rebuilt(node.directory(), connection, to)
                                               : send_file(file, to);
    if (status.ok()) to.finish(status);
    return status;
  };
}

void snapshot(LocalNode& node, net::Request request, std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) return reply->send(not_open_yet());
  const std::int64_t trailing = request.parameters.number("trailing_logs", 0);
  std::optional<std::uint64_t> kept;
  if (trailing > 0) kept = static_cast<std::uint64_t>(trailing);
  node.directory().snapshot(kept, [&node, reply](const snapshot::Snapshotter::Outcome& outcome) {
    if (!outcome.status.ok()) {
      node.counters().add(StoreCounter::kUserSnapshotsFailed);
      return reply->send(net::Response::text(500, outcome.status.text()));
    }
    if (!outcome.nothing_new) node.counters().add(StoreCounter::kUserSnapshots);
    reply->send(net::Response::bare(outcome.nothing_new ? 204 : 200));
  });
}

void reap(LocalNode& node, net::Request, std::shared_ptr<net::Reply> reply) {
  if (!node.is_open()) return reply->send(not_open_yet());
  reply->send(net::Response::json("{\"snapshots_reaped\":0,\"wals_checkpointed\":0}\n"));
}

}  // namespace rqlite::http
