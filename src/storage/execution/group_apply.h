#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "storage/command/command.h"
#include "storage/command/result.h"
#include "storage/dedup/client_sessions.h"
#include "storage/execution/request_effect.h"
#include "storage/execution/request_runner.h"
#include "storage/execution/run_ahead.h"
#include "storage/execution/writer.h"

namespace rqlite::execution {

// Applies entries in order. To clients each request commits by itself. On disk many share one
// transaction, which is twenty times as fast. A request that cannot share one runs alone, between
// two groups. If that shows only while a group runs, the group is rolled back, and runs again up to
// that request. Results and content always equal those of running each request alone. A request
// whose idempotency key is known does not run again.
//
// Threads: one at a time.
class GroupApply {
 public:
  // An entry's command, whose bytes must stay valid until run() returns ok, and its results.
  struct Work {
    command::Command command;
    std::vector<command::RequestResult> results;
    // Where the rows that it changed are in the writer's sqlite::ChangeCapture, if it has one. They
    // stay there until take().
    std::size_t changes_begin = 0;
    std::size_t changes_end = 0;
    std::vector<RequestEffect> effects = {};  // one for each request, if start() asks for them
    bool continues = false;  // the work before had the first requests of the same entry
    // The entry has deferred a request, and has ended after the requests that have `results`.
    bool is_deferred = false;
  };
  // Returns the next entry, or nullopt at the end of this run(). It is called once all earlier ones
  // have run, perhaps before they are committed, and not after one that is deferred.
  using More = std::function<std::optional<Work>()>;

  // Each commit writes all changed pages again, so only the caller's batch ends a group.
  static constexpr std::size_t kGroupMax = SIZE_MAX;

  // No result depends on these. Tests prove that by setting them differently on each member.
  struct Options {
    std::size_t group_max = kGroupMax;  // requests that share a transaction; 0: all run alone
    bool reconnects = false;  // before each entry that begins with a request that runs alone
    // Unless it is kApply, a request runs even if its idempotency key is known.
    Purpose purpose = Purpose::kApply;
    // Whether the keys of the requests are kept for another purpose, too.
    bool keeps_keys = false;
  };

  // `writer` and `outcomes` must outlive *this.
  GroupApply(Writer& writer, dedup::ClientSessions& outcomes, const Options& options)
      : writer_(writer), outcomes_(outcomes), options_(options), runner_(writer, options.purpose) {}

  // Sets the next entries. Precondition: the previous ones are finished, and only the last of
  // `work` may defer a request.
  void start(std::vector<Work> work, bool with_effects = false, More more = {});
  // The worst case for what they have added to the WAL so far.
  [[nodiscard]] std::uint64_t written_bytes_max() const {
    return writer_.written_bytes_max() - written_bytes_before_;
  }

  // Of their errors and returned rows.
  [[nodiscard]] std::uint64_t result_bytes() const { return result_bytes_; }

  // Returns ok once all entries are committed. Otherwise this node had an error. If can_retry(),
  // the next call continues with the request that failed, of which nothing is left. If not, only a
  // restart, which replays the log, can go on. Readers see the changes when the call returns.
  //
  // If the entries end within a group and `stays_open` returns true, that is not committed, and
  // readers see nothing yet. The next run() continues it, and nothing else may use the writer.
  Status run(const std::function<bool()>& stays_open = {});
  [[nodiscard]] bool is_open() const { return open_group_.has_value(); }
  [[nodiscard]] bool can_retry() const { return writer_.is_open(); }

  // Runs the request of an open entry, between two rounds, until it ends or `must_stop` returns
  // true. If it finishes, its commits stay pending, and nothing else of it is recorded. The next
  // round must then begin with that entry: it takes the run over if the entry still has its
  // request, and undoes it if not. An error is final. A preflight passes an entry that is not
  // open, and must undo its run.
  Result<RunAhead> run_ahead(const command::Command& entry, bool with_effects,
                             const std::function<bool()>& must_stop);
  // If so, no job or snapshot may use the writer.
  [[nodiscard]] bool has_run_ahead() const { return ahead_.has_value(); }
  // Undoes that run, if there is one. An error is final.
  Status undo_run_ahead();

  // Drops unfinished entries. Only committed changes stay in the database. Precondition: not open.
  void abandon();

  // The entries so far. Their results may change until they are committed.
  [[nodiscard]] std::vector<Work>& work() { return work_; }
  // Precondition: run() has committed them.
  std::vector<Work> take();

 private:
  // A request of an entry. The first one, or an entry without requests, also begins the entry.
  struct Item {
    std::size_t work;
    std::size_t request;
    bool begins_entry;
    bool has_request;
  };

  // A request that has run ahead, and awaits end_request().
  struct Ahead {
    Writer::Mark mark;
    command::RequestResult result;
    bool with_effects;
  };

  // A transaction of the items from `next_` on.
  struct Group {
    Writer::Mark mark;
    std::size_t at;  // the first item that has not run
  };

  void add_items(std::size_t work);
  // Asks for one more entry if necessary, which moves all items.
  bool has_item(std::size_t at);
  // Ends the last entry before the item `next_`.
  void defer_rest();
  void enter(const Item& item);
  [[nodiscard]] const command::Header& header_of(const Item& item) const {
    return work_[item.work].command.header;
  }
  [[nodiscard]] BytesView request_of(const Item& item) const;
  [[nodiscard]] command::RequestResult& result_of(const Item& item);
  [[nodiscard]] bool is_groupable(const Item& item);
  [[nodiscard]] bool may_share_transaction(const command::Header& header, BytesView request);
  // Whether it can share the open transaction.
  [[nodiscard]] bool fits(const Item& item) {
    return is_groupable(item) && (!item.has_request || writer_.is_set_up_for(header_of(item)));
  }
  Status run_items(const std::function<bool()>& stays_open);
  Status run_group(std::size_t end, const std::function<bool()>& stays_open = {});
  Status continue_group(Group group, std::size_t end, const std::function<bool()>& stays_open);
  Status run_alone(std::size_t end);
  // Ends the item `next_`, which has run alone since `mark`.
  Status end_alone(const Writer::Mark& mark);
  // Runs the request of `ahead_`: in a transaction if it will have one on the members, where it is
  // faster and needs a journal.
  Status run_as_members_do(const command::Header& header, BytesView request);
  // That of an open entry is committed. Nullopt: the request must be undone, and run alone.
  std::optional<Status> run_in_transaction(const command::Header& header, BytesView request);
  // Sets `run` to what the request that has run ahead did. `bytes_before`: of the database.
  void describe(const Status& status, std::uint64_t bytes_before, RunAhead& run);
  Status take_over_run_ahead();
  Status give_up(const Writer::Mark& mark, std::size_t end, const Status& why);
  // Adds the request's name. An operator may then skip it, so no other can have caused the error.
  Status in_running_request(const Status& error);

  // Whether the request must not run, because its key is known or it was refused. If so, sets
  // `result`.
  bool answered_unrun(BytesView request, command::RequestResult& result);
  // Counts the request's statements, notes its effect, and keeps the result under its key if it has
  // one.
  void keep(const Item& item);
  // Drops the item's rows if all results together would exceed what one request may return.
  void limit_results(const Item& item);
  // Notes that the rows captured since the last call belong to the item.
  void note_changes(const Item& item);
  // Only a request that runs alone can change the schema.
  void log_schema_changes(const Item& item);
  // Commits the counts, the kept results and the captured rows.
  void commit_kept();
  void forget_changes();

  Writer& writer_;
  dedup::ClientSessions& outcomes_;
  const Options options_;
  RequestRunner runner_;
  std::vector<Work> work_;
  More more_;
  bool has_no_more_ = false;  // in this run()
  bool with_effects_ = false;
  std::uint64_t written_bytes_before_ = 0;
  std::vector<Item> items_;
  std::size_t next_ = 0;              // the first item that is not committed
  std::size_t long_item_ = SIZE_MAX;  // it has exceeded its first steps in a group
  std::optional<Ahead> ahead_;
  std::optional<Group> open_group_;
  // Where the captured rows of each entry end; not committed yet.
  std::vector<std::pair<std::size_t, std::size_t>> captured_;  // an index in work_, and the place
  std::size_t committed_changes_ = 0;                          // the size of the committed ones
  DatabaseCounts counts_;                                      // not committed yet
  std::uint64_t result_bytes_ = 0;                             // of all results in work_
  std::uint64_t committed_result_bytes_ = 0;
};

}  // namespace rqlite::execution
