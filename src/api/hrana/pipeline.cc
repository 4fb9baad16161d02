#include "api/hrana/pipeline.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/hrana/lost_pragma.h"
#include "api/hrana/result_json.h"
#include "common/sql/control.h"
#include "common/sql/nesting.h"
#include "common/sql/outline.h"
#include "common/sql/pragma.h"
#include "common/sql/shape.h"
#include "common/sql/statements.h"
#include "storage/sqlite/text/sql_text.h"

namespace rqlite::hrana {
namespace {

// No further statement runs when the rows of all results are this large.
constexpr std::size_t kResponseRowsBytesMax = 256 << 20;

bool holds(const Condition& condition, const std::vector<StepResult>& results, bool is_autocommit) {
  const auto is_true = [&](const Condition& each) { return holds(each, results, is_autocommit); };
  switch (condition.kind) {
    case Condition::Kind::kOk:
      return results[condition.step].ok();
    case Condition::Kind::kError:
      return results[condition.step].error.has_value();
    case Condition::Kind::kNot:
      return !is_true(condition.operands.front());
    case Condition::Kind::kAnd:
      return std::ranges::all_of(condition.operands, is_true);
    case Condition::Kind::kOr:
      return std::ranges::any_of(condition.operands, is_true);
    case Condition::Kind::kIsAutocommit:
      return is_autocommit;
  }
  return false;
}

// Whether, inside a transaction, the condition says only that `step` has succeeded.
bool needs_only(const Condition& condition, std::size_t step) {
  using enum Condition::Kind;
  const auto is_ok = [step](const Condition& each) {
    return each.kind == kOk && each.step == step;
  };
  const auto is_inside = [](const Condition& each) {
    return each.kind == kNot && each.operands.front().kind == kIsAutocommit;
  };
  const std::vector<Condition>& operands = condition.operands;
  return is_ok(condition) || (condition.kind == kAnd && std::ranges::any_of(operands, is_ok) &&
                              std::ranges::all_of(operands, [&](const Condition& each) {
                                return is_ok(each) || is_inside(each);
                              }));
}

// The statements of a script, each on condition that the one before has succeeded.
std::vector<Step> steps_of(std::span<const Stream::Statement> script) {
  std::vector<Step> steps;
  for (const Stream::Statement& each : script) {
    Step step{{.text = {std::string(each.sql), std::nullopt}, .wants_rows = false}};
    if (!steps.empty()) step.condition = {Condition::Kind::kOk, steps.size() - 1};
    steps.push_back(std::move(step));
  }
  return steps;
}

// Whether, step by step, a statement would miss a temporary object or a setting of an earlier one.
bool loses_session(std::span<const Stream::Statement> script, bool is_in_transaction) {
  sql::Nesting nesting;
  if (is_in_transaction) nesting.add("BEGIN");
  bool has_state = false;
  for (std::size_t i = 0; i + 1 < script.size(); i++) {
    const std::string_view sql = script[i].sql;
    has_state = has_state || sql::temporary_object_of(sql) || sqlite::changes_meaning_of_sql(sql);
    nesting.add(sql);
    if (has_state && !nesting.is_open()) return true;
  }
  return false;
}

bool closes_stream(const Request& request) { return request.type == Request::Type::kClose; }

bool runs_statements(const Request& request) {
  return request.type == Request::Type::kSequence || !request.steps.empty();
}

// Only a batch reports the errors of its steps one by one.
void pass_on_error(RequestResult& result) {
  if (result.type == Request::Type::kBatch) return;
  for (const StepResult& step : result.steps) {
    if (step.error) result.error = step.error;
  }
}

void drop_large_results(RequestResult& result) {
  constexpr std::size_t kKeptBytes = 256;
  for (StepResult& step : result.steps) {
    if (step.error && step.error->message.size() > kKeptBytes) {
      step.error->message = step.error->message.substr(0, kKeptBytes);
    } else if (step.rows && step.rows->bytes() > kKeptBytes &&
               result.type != Request::Type::kSequence) {
      step =
          StepResult::failed({"the statement was executed, but its rows do not fit into this "
                              "node's memory (-request-memory)",
                              "RESPONSE_TOO_LARGE"});
    }
  }
  pass_on_error(result);
}

// One pipeline at work. Its callbacks own it.
class PipelineRun final : public std::enable_shared_from_this<PipelineRun> {
 public:
  PipelineRun(std::shared_ptr<Database> database, Client client, StreamState state,
              std::vector<Request> requests, std::move_only_function<void(Outcome)> then)
      : database_(std::move(database)),
        stream_(*database_, std::move(client), std::move(state),
                std::ranges::any_of(requests, closes_stream)),
        requests_(std::move(requests)),
        then_(std::move(then)) {
    result_.results.reserve(requests_.size());
  }

  // Goes on until something has to be awaited, or to the response.
  void go_on() {
    while (!stream_.failure() && current_ < requests_.size()) {
      if (result_.results.size() == current_ && begin_request()) return;
      if (!result().error && begin_step()) return;
      pass_on_error(result());
      current_++;
    }
    bound_text();
    result_.failure = stream_.failure();
    result_.state = std::move(stream_.state());
    then_(std::move(result_));
  }

 private:
  using SqlOrError = std::variant<std::string_view, Error>;

  Request& request() { return requests_[current_]; }
  RequestResult& result() { return result_.results.back(); }

  // Whether any text of the pipeline could commit the stream's transaction.
  bool may_commit() {
    const auto commits = [this](const Text& text) {
      const SqlOrError sql = text_of(text);
      const auto* script = std::get_if<std::string_view>(&sql);
      // A text that is yet to be stored has both an id and its SQL.
      sql::StatementReader reader(text.sql            ? std::string_view(*text.sql)
                                  : script != nullptr ? *script
                                                      : "");
      while (const auto next = reader.next()) {
        const sql::Control control = sql::control_of(next->text);
        if (control == sql::Control::kCommit) return true;
        if (control == sql::Control::kRelease && stream_.state().transaction.is_savepoint)
          return true;
      }
      return false;
    };
    return std::ranges::any_of(requests_, [&commits](const Request& each) {
      return commits(each.text) ||
             std::ranges::any_of(each.steps, commits, [](const Step& step) -> const Text& {
               return step.statement.text;
             });
    });
  }

  // Reads end with their client only after the last write. In BEGIN, INSERT, SELECT, COMMIT, a
  // failed SELECT could otherwise prevent the commit. Call this before each step or script.
  void find_next_write() {
    if (std::pair(current_, result().steps.size()) < next_write_) return;
    const auto writes = [this](const Text& text) {
      const SqlOrError sql = text_of(text);
      const auto* script = std::get_if<std::string_view>(&sql);
      return script == nullptr || !sql::only_selects(*script) ||
             (!stream_.is_autocommit() && sql::begins_or_ends_transaction(*script));
    };
    next_write_ = {current_, result().steps.size() + 1};
    for (auto& [at, step] = next_write_; at < requests_.size(); at++, step = 0) {
      const Request& each = requests_[at];
      for (; step < each.steps.size(); step++) {
        if (writes(each.steps[step].statement.text)) return;
      }
      const bool has_sql =
          each.type == Request::Type::kSequence || each.type == Request::Type::kStoreSql;
      if (has_sql && each.steps.empty() && writes(each.text)) return;
    }
    database_->end_reads_with_client();
  }

  // Returns whether go_on() will be called later; likewise the other begin_…().
  bool begin_request() {
    result_.results.push_back({request().type});
    if (result_.is_closed) return refuse({"the stream is closed", "STREAM_CLOSED"});
    const bool checks_setting =
        stream_.has_limited_setting() && stream_.is_autocommit() && runs_statements(request());
    if (!checks_setting && !has_lost_pragma()) return begin_checked_request();
    auto then = [this, self = shared_from_this()](std::optional<Error> error) {
      if (error) {
        // The first step fails and the others are skipped, because a cursor reports only steps.
        result().steps.resize(std::max<std::size_t>(request().steps.size(), 1));
        result().steps.front() = StepResult::failed(*std::move(error));
      } else if (begin_checked_request()) {
        return;
      }
      go_on();
    };
    checks_setting ? stream_.check_setting(std::move(then))
                   : check_lost_pragma(stream_, std::move(then));
    return true;
  }

  bool begin_checked_request() {
    switch (request().type) {
      case Request::Type::kExecute:
      case Request::Type::kBatch:
        return false;
      case Request::Type::kSequence: {
        SqlOrError script = text_of(request().text);
        if (auto* error = std::get_if<Error>(&script)) return refuse(std::move(*error));
        return begin_sequence(std::get<std::string_view>(script));
      }
      case Request::Type::kDescribe: {
        SqlOrError sql = statement_of(request().text);
        if (auto* error = std::get_if<Error>(&sql)) return refuse(std::move(*error));
        const std::string_view statement = std::get<std::string_view>(sql);
        result().is_explain = sql::first_keyword(statement) == sql::Keyword::kExplain;
        stream_.describe(statement, on_result());
        return true;
      }
      case Request::Type::kStoreSql:
        result().error = store(request().text);
        return false;
      case Request::Type::kCloseSql:
        if (request().text.id) stream_.state().texts.erase(*request().text.id);
        return false;
      case Request::Type::kGetAutocommit:
        result().is_autocommit = stream_.is_autocommit();
        return false;
      case Request::Type::kClose:
        result_.is_closed = true;
        stream_.close(on_result());
        return true;
    }
    return false;
  }

  bool begin_sequence(std::string_view script) {
    std::vector<Stream::Statement> statements;
    sql::StatementReader reader(script);
    while (const auto next = reader.next()) statements.push_back({next->text});
    find_next_write();
    const bool is_autocommit = stream_.is_autocommit();
    if (is_autocommit && stream_.execute_script(statements, on_result())) return true;
    if (loses_session(statements, !is_autocommit)) {
      return refuse(
          {"nothing was run: a temporary object or a setting of this sequence would end too "
           "early. It lasts if the sequence begins and ends its transactions, has no statement "
           "that is refused, and the cluster has level 4 or higher",
           "SQL_INPUT_ERROR"});
    }
    request().steps = steps_of(statements);
    return false;
  }

  bool begin_step() {
    std::vector<StepResult>& results = result().steps;
    while (results.size() < request().steps.size()) {
      const Step& step = request().steps[results.size()];
      if (!holds(step.condition, results, stream_.is_autocommit())) {
        results.emplace_back();
        continue;
      }
      SqlOrError sql = statement_of(step.statement.text);
      if (has_too_many_rows()) {
        sql = Error{"the results of earlier statements are too large", "RESPONSE_TOO_LARGE"};
      }
      if (auto* error = std::get_if<Error>(&sql)) {
        results.push_back(StepResult::failed(std::move(*error)));
        continue;
      }
      const std::string_view statement = std::get<std::string_view>(sql);
      if (stream_.client().sender.is_limited() && begins_empty_migration(statement)) {
        results.push_back({.has_run = true});
        continue;
      }
      find_next_write();
      if (!begin_atomic_steps(sql::control_of(statement))) {
        stream_.execute({statement, step.statement.arguments}, on_result());
      }
      return true;
    }
    return false;
  }

  // Whether the next step, `statement`, switches foreign keys off only for an empty transaction, as
  // a migration does that finds nothing to do. That has no effect, so it needs no right.
  bool begins_empty_migration(std::string_view statement) {
    if (sql::foreign_keys_set_by(statement).value_or(true)) return false;
    for (const Step& step : std::span(request().steps).subspan(result().steps.size() + 1)) {
      const SqlOrError text = statement_of(step.statement.text);
      const auto* later = std::get_if<std::string_view>(&text);
      if (later == nullptr) return false;
      if (sql::control_of(*later) == sql::Control::kNone) {
        return sql::foreign_keys_set_by(*later).value_or(false);
      }
    }
    return false;
  }

  // Whether the request switches foreign keys off for later ones, which may use another stream.
  bool has_lost_pragma() {
    const Client& client = stream_.client();
    const StreamState& state = stream_.state();
    const auto stored = [&state](std::int64_t id) {
      const auto found = state.texts.find(id);
      return found == state.texts.end() ? std::string_view() : found->second;
    };
    if (client.pragma_scope == PragmaScope::kClient || !client.may_write ||
        client.sender.is_limited() || !stream_.is_autocommit() ||
        state.session.foreign_keys == false || !ends_with_foreign_keys_off(request(), stored)) {
      return false;
    }
    const auto later = std::span(requests_).subspan(current_ + 1);
    const auto next = std::ranges::find_if(
        later, [](const Request& each) { return each.type != Request::Type::kGetAutocommit; });
    return next == later.end() ? client.pragma_scope == PragmaScope::kRequest
                               : closes_stream(*next);
  }

  // `control` is that of the next step.
  bool begin_atomic_steps(sql::Control control) {
    const bool reads_only = control == sql::Control::kBeginReadOnly;
    if (!stream_.is_autocommit() || (control != sql::Control::kBegin && !reads_only)) return false;
    const std::vector<Step>& steps = request().steps;
    atomic_.clear();
    for (std::size_t i = result().steps.size() + 1; i < steps.size(); i++) {
      const SqlOrError sql = statement_of(steps[i].statement.text);
      const auto* statement = std::get_if<std::string_view>(&sql);
      if (statement == nullptr || !needs_only(steps[i].condition, i - 1)) return false;
      if (sql::control_of(*statement) == sql::Control::kCommit) {
        return stream_.execute_atomically(
            reads_only, atomic_, [self = shared_from_this()](std::vector<StepResult> results) {
              for (StepResult& each : results) self->add(std::move(each));
              self->go_on();
            });
      }
      if (sql::begins_or_ends_transaction(*statement)) return false;
      atomic_.push_back({*statement, steps[i].statement.arguments});
    }
    return false;
  }

  bool refuse(Error why) {
    result().error = std::move(why);
    return false;
  }

  Stream::Then on_result() {
    return [self = shared_from_this()](StepResult step) {
      self->add(std::move(step));
      self->go_on();
    };
  }

  void add(StepResult step) {
    const std::vector<Step>& steps = request().steps;
    if (step.rows && !steps.empty() && !steps[result().steps.size()].statement.wants_rows) {
      step.rows->values = {};
      step.rows->count = 0;
    }
    if (step.error && stream_.is_in_doubt()) note_doubt(*step.error);
    if (step.rows) rows_bytes_ += step.rows->bytes();
    if (step.error) rows_bytes_ += step.error->message.size();
    result().steps.push_back(std::move(step));
  }

  // The text of rows is no smaller than they are, so it would not fit either.
  [[nodiscard]] bool has_too_many_rows() const {
    constexpr std::size_t kFewBytes = 1 << 20;
    return rows_bytes_ > kResponseRowsBytesMax ||
           (rows_bytes_ > kFewBytes && rows_bytes_ > database_->text_bytes_max(rows_bytes_));
  }

  // Measures the response if the memory might not hold it, and drops large results if it does not.
  void bound_text() {
    // A row with one NULL, in a text that has two buffers while it grows.
    constexpr std::size_t kMemoryPerResultByteMax = 128;
    constexpr std::size_t kSmallBytes = 32 << 10;
    if (rows_bytes_ < kSmallBytes) return;
    const std::uint64_t bytes_max = database_->text_bytes_max(rows_bytes_);
    if (kMemoryPerResultByteMax * rows_bytes_ <= bytes_max) return;
    std::size_t bytes = kSmallBytes;
    for (const RequestResult& each : result_.results) {
      for (const StepResult& step : each.steps) bytes += text_bytes_of(step);
    }
    // Measuring has taken a while.
    if (bytes <= database_->text_bytes_max(rows_bytes_)) {
      result_.text_bytes = bytes;
    } else {
      std::ranges::for_each(result_.results, drop_large_results);
    }
  }

  // A pipeline that commits may be the copy of one that has done so.
  void note_doubt(Error& error) {
    if (error.code != kStreamExpired && error.code != kAborted) return;
    if (!may_commit_) may_commit_ = may_commit();
    if (!*may_commit_) return;
    error = {error.message + ". If this request was sent before, it may be committed",
             kUnknownOutcome};
  }

  std::optional<Error> store(Text& text) {
    if (!text.id || !text.sql) return protocol_error("store_sql needs sql_id and sql");
    std::map<std::int64_t, std::string>& texts = stream_.state().texts;
    if (texts.contains(*text.id))
      return protocol_error(fmt::format("sql_id {} is in use", *text.id));
    if (texts.size() >= StreamState::kTextsMax || text.sql->size() > StreamState::kTextBytesMax) {
      return Error{fmt::format("a stream stores at most {} texts of {} bytes",
                               StreamState::kTextsMax, StreamState::kTextBytesMax),
                   "SQL_STORE_TOO_MANY"};
    }
    texts.emplace(*text.id, *std::move(text.sql));
    return std::nullopt;
  }

  SqlOrError text_of(const Text& text) {
    if (text.sql.has_value() == text.id.has_value())
      return protocol_error("send either sql or sql_id");
    if (text.sql) return *text.sql;
    const auto stored = stream_.state().texts.find(*text.id);
    if (stored != stream_.state().texts.end()) return stored->second;
    return protocol_error(fmt::format("no text is stored as sql_id {}", *text.id));
  }

  // The text's only statement, without the comments around it; empty if it has none.
  SqlOrError statement_of(const Text& text) {
    SqlOrError sql = text_of(text);
    if (std::holds_alternative<Error>(sql)) return sql;
    sql::StatementReader reader(std::get<std::string_view>(sql));
    const auto first = reader.next();
    if (reader.next())
      return Error{"SQL string contains more than one statement", "SQL_MANY_STATEMENTS"};
    return first ? first->text : std::string_view();
  }

  const std::shared_ptr<Database> database_;
  Stream stream_;
  std::vector<Request> requests_;
  std::move_only_function<void(Outcome)> then_;

  std::size_t current_ = 0;                         // of the requests
  std::pair<std::size_t, std::size_t> next_write_;  // its request and step
  Outcome result_;
  std::vector<Stream::Statement> atomic_;  // between BEGIN and COMMIT, while they run
  std::size_t rows_bytes_ = 0;
  std::optional<bool> may_commit_;
};

}  // namespace

void run(std::shared_ptr<Database> database, Client client, StreamState state,
         std::vector<Request> requests, std::move_only_function<void(Outcome)> then) {
  std::make_shared<PipelineRun>(std::move(database), std::move(client), std::move(state),
                                std::move(requests), std::move(then))
      ->go_on();
}

}  // namespace rqlite::hrana
