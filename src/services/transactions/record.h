#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "common/base/bytes.h"
#include "storage/command/request.h"

namespace rqlite::transactions {

// The statements that a transaction has run, each with its trace: its log entry in the making.
class Record {
 public:
  // Of `flags`, only `native` and `script` count.
  Record(command::RequestFlags flags, command::Session session, const command::Moment& moment,
         command::User user = {})
      : flags_{.transaction = true,
               .unified = true,
               .native = flags.native,
               .replayed = true,
               .script = flags.script,
               .keeps_session = flags.script},
        session_(std::move(session)),
        moment_(moment),
        user_(std::move(user)) {}

  // Adds the current statement of `reader`.
  void add(const command::RequestReader& reader, const command::Trace& trace);

  // The transaction has a view with all entries up to `index`. The first view also decides about
  // foreign keys, unless the session does.
  void set_view(std::uint64_t index, bool foreign_keys);

  // All its statements have taken so many steps. Only for a cluster of level 4 or higher.
  void set_steps(std::uint64_t steps) { steps_ = steps; }

  [[nodiscard]] command::RequestFlags flags() const { return flags_; }
  [[nodiscard]] bool only_reads() const { return only_reads_; }
  [[nodiscard]] const command::Session& session() const { return session_; }
  [[nodiscard]] const command::Moment& moment() const { return moment_; }
  [[nodiscard]] const command::User& user() const { return user_; }
  [[nodiscard]] std::uint64_t size() const { return size_; }
  [[nodiscard]] std::size_t bytes() const { return statements_.size() + session_.setup.size(); }

  // Calls `is_it` with a reader that is at each statement in turn, until it returns true.
  template <typename Predicate>
  bool any(const Predicate& is_it) const {
    return command::any_request(statements_, [&is_it](BytesView request) {
      command::RequestReader reader(request);
      reader.next();
      return is_it(reader);
    });
  }

  // The replayed request that commits the transaction. `key`, if not empty, is its idempotency key.
  [[nodiscard]] Bytes to_request(BytesView key) const;

 private:
  const command::RequestFlags flags_;
  command::Session session_;
  command::Moment moment_;
  const command::User user_;
  std::optional<std::uint64_t> steps_;
  Bytes statements_;  // a batch with one request for each
  std::uint64_t size_ = 0;
  bool only_reads_ = true;
};

}  // namespace rqlite::transactions
