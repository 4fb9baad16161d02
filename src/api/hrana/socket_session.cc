#include "api/hrana/socket_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "api/hrana/lost_pragma.h"
#include "api/hrana/result_json.h"

namespace rqlite::hrana {
namespace {

using CloseCode = net::WebSocket::CloseCode;
using Type = Message::Type;

// One response has no more entries than fill this size, but at least one.
constexpr std::size_t kFetchBytes = 256 << 10;
// For a close_stream that the client has sent together with the request before it.
constexpr std::chrono::milliseconds kCloseStreamDelayMax{500};

Error token_is_refused() {
  Error error = unauthorized();
  error.message += ", or a valid JSON Web Token that has not expired";
  return error;
}

Bytes error_message(std::int64_t request_id, const Error& error) {
  Bytes json = fmt::format(R"({{"type":"response_error","request_id":{},"error":)", request_id);
  append_error(json, error);
  return json += '}';
}

Bytes begin_ok_message(std::int64_t request_id) {
  return fmt::format(R"({{"type":"response_ok","request_id":{},"response":)", request_id);
}

// The response to a message that has no result, or `error`.
Bytes plain_message(const Message& message, const std::optional<Error>& error = std::nullopt) {
  if (error) return error_message(message.request_id, *error);
  return begin_ok_message(message.request_id) +
         fmt::format(R"({{"type":"{}"}}}})", name_of(message));
}

std::optional<Error> error_in(const Outcome& outcome) {
  return outcome.failure ? outcome.failure->error : outcome.results.front().error;
}

Bytes result_message(std::int64_t request_id, const Outcome& outcome) {
  if (const std::optional<Error> error = error_in(outcome))
    return error_message(request_id, *error);
  Bytes json = begin_ok_message(request_id);
  json.reserve(outcome.text_bytes);
  append_response(json, outcome.results.front());
  json += '}';
  return json;
}

}  // namespace

bool SocketSession::may_read() const {
  const auto is_within = [this](std::size_t factor) {
    return waiting_ < factor * kWaitingMax && waiting_bytes_ < factor * kWaitingBytesMax;
  };
  const auto has_idle_transaction = [](const auto& each) {
    const OpenStream& stream = *each.second;
    return !stream.is_busy && stream.state.mode == StreamState::Mode::kOpen &&
           !stream.state.transaction.name.empty();
  };
  return is_within(1) ||
         (is_within(kTransactionFactor) && std::ranges::any_of(streams_, has_idle_transaction));
}

void SocketSession::read_on() {
  if (end_ || is_reading_ || !may_read()) return;
  is_reading_ = true;
  server_->receive([self = shared_from_this()](std::optional<Incoming> incoming) {
    if (!incoming) return self->end(CloseCode::kGoingAway, "the node stops");
    if (!self->end_) self->receive(*std::move(incoming));
  });
}

void SocketSession::receive(Incoming incoming) {
  Message& message = incoming.message;
  if (message.type == Type::kHello) return greet(message.token);
  if (!is_greeted_) return end(CloseCode::kProtocolError, "the first message must be hello");
  waiting_++;
  waiting_bytes_ += incoming.bytes;
  const bool is_request = message.type == Type::kRequest;
  if (message.type == Type::kOpenStream) {
    respond(nullptr, incoming.bytes,
            plain_message(message, open_stream(message.stream_id, *incoming.database)));
  } else if (is_request && message.request.type == Request::Type::kStoreSql) {
    respond(nullptr, incoming.bytes, plain_message(message, store_text(message.request.text)));
  } else if (is_request && message.request.type == Request::Type::kCloseSql) {
    close_text(message.request.text);
    respond(nullptr, incoming.bytes, plain_message(message));
  } else if (!stream_of(message) &&
             (message.type == Type::kCloseStream || message.type == Type::kCloseCursor)) {
    // Clients also close what they have failed to open.
    respond(nullptr, incoming.bytes, plain_message(message));
  } else if (const std::optional<Error> error = enqueue(incoming)) {
    respond(nullptr, incoming.bytes, plain_message(message, error));
  }
  is_reading_ = false;
  read_on();
}

void SocketSession::greet(const std::optional<std::string>& token) {
  server_->set_token(token);
  waiting_++;
  server_->authorize([this, self = shared_from_this()](const std::optional<Client>& client) {
    if (!client) {
      Bytes json = R"({"type":"hello_error","error":)";
      append_error(json, token_is_refused());
      respond(nullptr, 0, json + '}');
      return end(CloseCode::kPolicy, "unauthorized");
    }
    respond(nullptr, 0, R"({"type":"hello_ok"})");
    is_greeted_ = true;
    is_reading_ = false;
    read_on();
  });
}

std::optional<Error> SocketSession::open_stream(std::int64_t id, const Database& database) {
  if (streams_.contains(id)) return protocol_error(fmt::format("stream_id {} is in use", id));
  if (streams_.size() >= kStreamsMax) {
    return Error{fmt::format("a connection has at most {} streams", kStreamsMax),
                 "STREAMS_TOO_MANY"};
  }
  const Shared& stream = streams_[id] = std::make_shared<OpenStream>();
  stream->foreign_keys = keeps_foreign_keys_off_ ? false : foreign_keys_;
  if (!stream->foreign_keys) stream->foreign_keys = database.first_foreign_keys();
  stream->state.session.foreign_keys = stream->foreign_keys;
  return std::nullopt;
}

std::optional<Error> SocketSession::store_text(Text text) {
  if (!text.id || !text.sql) return protocol_error("store_sql needs sql_id and sql");
  if (texts_.contains(*text.id))
    return protocol_error(fmt::format("sql_id {} is in use", *text.id));
  if (texts_.size() >= kTextsMax || texts_bytes_ + text.sql->size() > kTextsBytesMax) {
    return Error{fmt::format("a connection stores at most {} texts, of {} bytes together",
                             kTextsMax, kTextsBytesMax),
                 "SQL_STORE_TOO_MANY"};
  }
  texts_bytes_ += text.sql->size();
  texts_.emplace(*text.id, std::make_shared<const std::string>(*std::move(text.sql)));
  return std::nullopt;
}

void SocketSession::close_text(const Text& text) {
  if (!text.id) return;
  if (const auto closed = texts_.extract(*text.id)) texts_bytes_ -= closed.mapped()->size();
}

SocketSession::Shared SocketSession::stream_of(const Message& message) const {
  const bool by_cursor = message.type == Type::kFetchCursor || message.type == Type::kCloseCursor;
  const std::map<std::int64_t, Shared>& streams = by_cursor ? cursors_ : streams_;
  const auto found = streams.find(by_cursor ? message.cursor_id : message.stream_id);
  return found == streams.end() ? nullptr : found->second;
}

// Ids are taken and released at arrival, because the client sends on without waiting.
std::optional<Error> SocketSession::enqueue(Incoming& incoming) {
  const Message& message = incoming.message;
  const Type type = message.type;
  const Shared stream = stream_of(message);
  if (!stream && type == Type::kFetchCursor) return Cursor().error;
  if (!stream) return Error{"the stream is not open", "STREAM_CLOSED"};
  if (stream->cursor && (type == Type::kOpenCursor || type == Type::kRequest)) {
    return protocol_error("the stream has an open cursor");
  }
  if (type == Type::kOpenCursor) {
    if (!cursors_.emplace(message.cursor_id, stream).second) {
      return protocol_error(fmt::format("cursor_id {} is in use", message.cursor_id));
    }
    stream->cursor_id = message.cursor_id;
    stream->cursor = std::make_shared<Cursor>();
  }
  if (type == Type::kCloseStream) {
    streams_.erase(message.stream_id);
    stream->is_closing = true;
    if (!stream->is_running) keep_pragma_of(*stream);
  }
  Job job{.incoming = std::move(incoming), .cursor = stream->cursor};
  if ((type == Type::kCloseStream || type == Type::kCloseCursor) && stream->cursor_id) {
    cursors_.erase(*stream->cursor_id);
    stream->cursor_id.reset();
    stream->cursor = nullptr;
  }
  if (type == Type::kRequest || type == Type::kOpenCursor) stream->requests++;
  keep_texts(job);
  stream->jobs.push_back(std::move(job));
  work(stream);
  return std::nullopt;
}

// The texts count as part of the message, because the client may close them while it waits.
void SocketSession::keep_texts(Job& job) {
  const auto keep = [this, &job](const Text& text) {
    const auto found = text.id ? texts_.find(*text.id) : texts_.end();
    if (found == texts_.end() || !job.texts.insert(*found).second) return;
    job.incoming.bytes += found->second->size();
    waiting_bytes_ += found->second->size();
  };
  const Request& request = job.incoming.message.request;
  keep(request.text);
  for (const Step& step : request.steps) keep(step.statement.text);
}

void SocketSession::work(const Shared& stream) {
  if (stream->is_busy || stream->jobs.empty()) return;
  if (must_await_close(*stream)) {
    stream->has_awaited_close = true;
    // The stream's next message ends the wait sooner.
    return server_->post_after(kCloseStreamDelayMax,
                               [self = shared_from_this(), stream] { self->work(stream); });
  }
  stream->is_busy = true;
  Job job = std::move(stream->jobs.front());
  stream->jobs.pop_front();
  const Message& message = job.incoming.message;
  const std::size_t bytes = job.incoming.bytes;
  if (message.type == Type::kFetchCursor) return respond(stream, bytes, fetch(job));
  if (message.type == Type::kCloseCursor || message.type == Type::kCloseStream) {
    if (job.cursor) release(*job.cursor);
    if (message.type == Type::kCloseCursor) return respond(stream, bytes, plain_message(message));
    return close_stream(stream, [this, stream, bytes, response = plain_message(message)]() mutable {
      respond(stream, bytes, std::move(response));
    });
  }
  if (end_)
    return respond(stream, bytes,
                   plain_message(message, Error{"the connection ends", kUnavailable}));
  server_->authorize([this, self = shared_from_this(), stream,
                      kept = std::make_shared<Job>(std::move(job))](std::optional<Client> client) {
    if (!client) {
      return respond(stream, kept->incoming.bytes,
                     plain_message(kept->incoming.message, token_is_refused()));
    }
    stream->client = *std::move(client);
    if (stream->is_closing && stream->jobs.size() == 1) {
      stream->client.pragma_scope = PragmaScope::kRequest;
    }
    run_job(stream, std::move(*kept));
  });
}

// JavaScript's client closes a stream without waiting for the response to its only request. It also
// replaces its socket every minute, so keep_pragma_of() is not enough if rows are at risk. Only the
// next message tells such a client from one that keeps its stream.
bool SocketSession::must_await_close(const OpenStream& stream) {
  if (stream.has_awaited_close || stream.requests != 1 || stream.foreign_keys == false)
    return false;
  const Job& job = stream.jobs.front();
  return ends_with_foreign_keys_off(job.incoming.message.request, [&job](std::int64_t id) {
    const auto found = job.texts.find(id);
    return found == job.texts.end() ? std::string_view() : *found->second;
  });
}

// The request runs, and its response is formatted, on the database's thread. Meanwhile only that
// thread has the stream's state.
void SocketSession::run_job(const Shared& stream, Job job) {
  const std::shared_ptr<Database> database = std::move(job.incoming.database);
  stream->is_running = true;
  stream->ran_one_statement = job.incoming.message.request.type == Request::Type::kExecute;
  StreamState state = std::move(stream->state);
  if (foreign_keys_.has_value()) state.session.foreign_keys = foreign_keys_;
  for (const auto& [id, text] : std::exchange(job.texts, {})) state.texts.emplace(id, *text);
  std::vector<Request> requests;
  requests.push_back(std::move(job.incoming.message.request));
  auto then = [this, self = shared_from_this(), stream, database,
               job = std::move(job)](Outcome outcome) mutable {
    std::optional<Error> error = error_in(outcome);
    // fetch() copies the entries.
    if (job.cursor && !error && outcome.text_bytes > 0 &&
        2 * outcome.text_bytes > database->text_bytes_max(0)) {
      error = {"the batch has run, but its rows do not fit into this node's memory",
               "RESPONSE_TOO_LARGE"};
    }
    Bytes json;
    if (!job.cursor) json = result_message(job.incoming.message.request_id, outcome);
    if (job.cursor && !error) {
      json.reserve(outcome.text_bytes);
      append_entries(json, outcome.results.front().steps);
    }
    outcome.state.texts.clear();
    // No later statement may take the transaction for intact.
    if (outcome.failure) outcome.state.mode = StreamState::Mode::kFailed;
    server_->post([this, self, stream, job = std::move(job), state = std::move(outcome.state),
                   error = std::move(error), json = std::move(json)]() mutable {
      if (state.session.foreign_keys == true && stream->state.session.foreign_keys == false) {
        keeps_foreign_keys_off_ = false;
      }
      stream->state = std::move(state);
      stream->is_running = false;
      if (stream->is_closing) keep_pragma_of(*stream);
      respond(stream, job.incoming.bytes,
              job.cursor ? open_cursor(job, std::move(error), std::move(json)) : std::move(json));
    });
  };
  database->post([database, client = stream->client, state = std::move(state),
                  requests = std::move(requests), then = std::move(then)]() mutable {
    run(database, std::move(client), std::move(state), std::move(requests), std::move(then));
  });
}

Bytes SocketSession::open_cursor(const Job& job, std::optional<Error> error, Bytes entries) {
  if (!error && cursors_bytes_ > 0 && cursors_bytes_ + entries.size() > kCursorsBytesMax) {
    error = {"the batch has run, but other cursors of the connection hold too many rows",
             "RESPONSE_TOO_LARGE"};
  }
  if (!error) {
    cursors_bytes_ += entries.size();
    job.cursor->memory = server_->hold_memory(entries.size());
    job.cursor->entries = std::move(entries);
  }
  job.cursor->error = error;
  return plain_message(job.incoming.message, error);
}

Bytes SocketSession::fetch(const Job& job) {
  const Message& message = job.incoming.message;
  Cursor& cursor = *job.cursor;
  if (cursor.error) return error_message(message.request_id, *cursor.error);
  Bytes json = begin_ok_message(message.request_id) + R"({"type":"fetch_cursor","entries":[)";
  for (std::uint64_t count = 0; count < message.max_count && json.size() < kFetchBytes &&
                                cursor.fetched < cursor.entries.size();
       count++) {
    const std::size_t end = cursor.entries.find('\n', cursor.fetched);
    try {
      constexpr std::size_t kBytesOfEnd = 32;
      json.reserve(json.size() + end - cursor.fetched + kBytesOfEnd);
    } catch (const std::bad_alloc&) {
      if (count > 0) break;
      return error_message(message.request_id, {"the next row does not fit into this node's memory",
                                                "RESPONSE_TOO_LARGE"});
    }
    json.append(count == 0 ? "" : ",").append(cursor.entries, cursor.fetched, end - cursor.fetched);
    cursor.fetched = end + 1;
  }
  json += cursor.fetched < cursor.entries.size() ? R"(],"done":false}})" : R"(],"done":true}})";
  return json;
}

void SocketSession::release(Cursor& cursor) {
  cursors_bytes_ -= cursor.entries.size();
  cursor = {};
}

// Some clients open a stream for each statement. Their PRAGMA is meant for the later streams, which
// they open as soon as they have its response. ON only ends that, and never overrides the URL.
void SocketSession::keep_pragma_of(const OpenStream& stream) {
  const std::optional<bool> foreign_keys = stream.state.session.foreign_keys;
  if (stream.requests != 1 || foreign_keys == stream.foreign_keys) return;
  keeps_foreign_keys_off_ = foreign_keys == false && stream.ran_one_statement;
}

void SocketSession::close_stream(const Shared& stream, std::move_only_function<void()> then) {
  if (stream->state.mode != StreamState::Mode::kOpen) return then();
  std::vector<Request> requests{{Request::Type::kClose}};
  run(server_->database(), stream->client, std::exchange(stream->state, {}), std::move(requests),
      [self = shared_from_this(), then = std::move(then)](const Outcome&) mutable {
        self->server_->post([self, then = std::move(then)] mutable { then(); });
      });
}

void SocketSession::respond(const Shared& stream, std::size_t bytes, Bytes response) {
  server_->send(std::move(response), [this, self = shared_from_this(), stream, bytes] {
    waiting_--;
    waiting_bytes_ -= bytes;
    if (stream) {
      stream->is_busy = false;
      work(stream);
    }
    read_on();
    close_if_idle();
  });
}

void SocketSession::end(CloseCode code, std::string reason) {
  if (end_) return;
  end_ = code;
  end_reason_ = std::move(reason);
  close_if_idle();
}

void SocketSession::close_if_idle() {
  if (!end_) return;
  // A stream's transaction must not wait for the others: it may have the lock that they need.
  for (auto each = streams_.begin(); each != streams_.end();) {
    if (each->second->is_busy) {
      ++each;
      continue;
    }
    close_stream(each->second, [] {});
    each = streams_.erase(each);
  }
  if (waiting_ == 0) server_->close(*end_, end_reason_);
}

}  // namespace rqlite::hrana
