#include "tools/shell/shell.h"

#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <clocale>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "common/base/file_system.h"
#include "common/base/fold.h"
#include "common/base/random.h"
#include "common/base/text.h"
#include "common/sql/one_line.h"
#include "common/sql/statements.h"
#include "tools/shell/commands.h"
#include "tools/shell/completer.h"
#include "tools/shell/console.h"
#include "tools/shell/http_sender.h"
#include "tools/shell/json_document.h"
#include "tools/shell/options.h"
#include "tools/shell/session.h"
#include "tools/shell/statement_input.h"
#include "tools/shell/version.h"
#include "tools/terminal/history.h"
#include "tools/terminal/interrupt_watch.h"
#include "tools/terminal/line_editor.h"
#include "tools/terminal/pager.h"
#include "tools/terminal/password.h"

namespace rqlite::shell {
namespace {

std::string environment_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool file_exists(const std::string& path) {
  const Result<bool> exists = posix_file_system().exists(path);
  return exists.ok() && *exists;
}

// Returns the next command or statements; nullopt at the end.
class Input {
 public:
  virtual ~Input() = default;
  virtual std::optional<ScriptReader::Piece> next(const std::string& prompt) = 0;
  // As ScriptReader::peek().
  virtual std::string peek(std::size_t bytes) = 0;
  // Whether the next piece has arrived, so that it was written without the result of this one.
  virtual bool has_next() = 0;
};

// A script, or another program.
class PlainInput final : public Input {
 public:
  PlainInput(StreamSink& out, ScriptRunner& runner, bool has_prompt, bool is_typed)
      : out_(out), runner_(runner), has_prompt_(has_prompt), script_(read_input, has_input_within) {
    if (is_typed) script_.set_typed();
  }

  std::string peek(std::size_t bytes) override { return script_.peek(bytes); }
  bool has_next() override { return script_.has_next_now(); }

  std::optional<ScriptReader::Piece> next(const std::string& prompt) override {
    constexpr std::chrono::milliseconds kPause{250};
    if (runner_.owes_results() && !script_.has_next_within(kPause)) runner_.catch_up();
    if (runner_.is_stopped()) return std::nullopt;
    // A program that waits for each result can decide for itself.
    if (runner_.has_unseen_failure() && can_program_read_output() && !script_.has_next_within({})) {
      runner_.forget_failure();
    }
    if (has_prompt_) out_.write(prompt);
    out_.flush();
    Result<std::optional<ScriptReader::Piece>> piece = script_.next();
    if (piece.ok()) return *std::move(piece);
    fmt::print(stderr, "rqlite: {}\n", piece.error().text());
    runner_.stop();
    return std::nullopt;
  }

 private:
  // With a terminal or a file as output, a pause only means that the writer of the script is slow.
  static bool can_program_read_output() {
    struct stat output{};
    return fstat(STDOUT_FILENO, &output) == 0 &&
           (S_ISFIFO(output.st_mode) || S_ISSOCK(output.st_mode));
  }
  static Result<std::size_t> read_input(char* to, std::size_t size) {
    ssize_t got = 0;
    do {
      got = ::read(STDIN_FILENO, to, size);
    } while (got < 0 && errno == EINTR);
    if (got < 0) return status_from_errno("read standard input", errno);
    return static_cast<std::size_t>(got);
  }
  static bool has_input_within(std::chrono::milliseconds time) {
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    return ::poll(&input, 1, static_cast<int>(time.count())) != 0;
  }

  StreamSink& out_;
  ScriptRunner& runner_;
  const bool has_prompt_;
  ScriptReader script_;
};

// A person types statements, which may have several lines.
class TypedInput final : public Input {
 public:
  TypedInput(StreamSink& out, const Completer& completer, const terminal::History& history)
      : out_(out),
        editor_([&completer](std::string_view line) { return completer.complete(line); }, history) {
  }

  std::optional<ScriptReader::Piece> next(const std::string& prompt) override {
    constexpr std::string_view kMore = "...> ";
    const std::size_t width = std::max(prompt.size(), kMore.size());
    const std::string more = std::string(width - kMore.size(), ' ') + std::string(kMore);
    if (std::optional<ScriptReader::Piece> piece = next_of_lines()) return piece;
    out_.flush();
    statement_.clear();
    while (true) {
      const terminal::LineEditor::Line line =
          editor_.read(statement_.text().empty() ? prompt : more);
      if (line.end == terminal::LineEditor::Line::End::kClosed) return std::nullopt;
      if (line.end == terminal::LineEditor::Line::End::kDropped) {
        statement_.clear();
      } else if (statement_.add(line.text, line.is_followed)) {
        if (statement_.has_discarded()) out_.write("The lines before this command were not run.\n");
        // Pasted lines are a script, which may have commands.
        lines_.emplace(ScriptReader::of_text(statement_.text()));
        lines_->set_typed();
        return next_of_lines().value_or(ScriptReader::Piece());
      }
    }
  }

  std::string peek(std::size_t bytes) override { return lines_ ? lines_->peek(bytes) : ""; }
  bool has_next() override { return lines_ && lines_->has_next_now(); }

 private:
  std::optional<ScriptReader::Piece> next_of_lines() {
    if (!lines_) return std::nullopt;
    Result<std::optional<ScriptReader::Piece>> piece = lines_->next();
    if (piece.ok() && *piece) return *std::move(piece);
    lines_.reset();
    return std::nullopt;
  }

  StreamSink& out_;
  terminal::LineEditor editor_;
  TypedStatement statement_;
  std::optional<ScriptReader> lines_;  // of `statement_`
};

// "shop@", or nothing for a database without a name.
std::string database_in_prompt(Bytes status) {
  const Result<JsonDocument> json = JsonDocument::parse(std::move(status));
  const std::string name = json.ok() ? (*json)["store"]["database"].string().value_or("") : "";
  const bool is_plain = std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; });
  return name.empty() || name == "default" || !is_plain ? "" : name + "@";
}

// What standard input and output are, and what follows from it for the prompt.
struct Streams {
  bool is_typed = isatty(STDIN_FILENO) == 1;
  bool is_shown = isatty(STDOUT_FILENO) == 1;

  [[nodiscard]] bool has_editor() const { return is_typed && is_shown && !is_simple_terminal(); }
  [[nodiscard]] bool has_prompt() const { return is_typed || !is_shown || is_simple_terminal(); }

 private:
  static bool is_simple_terminal() {
    const std::string type = environment_variable("TERM");
    return type.empty() || type == "dumb" || type == "cons25";
  }
};

// The first of the files that cannot be read.
Status check_files(const Options& options) {
  for (const std::string& path : {options.ca_cert, options.client_cert, options.client_key}) {
    if (path.empty()) continue;
    RETURN_IF_ERROR(posix_file_system().open(path, FileSystem::Open::kReadOnly).status());
  }
  return {};
}

curl::Client::Options client_options(const Options& options) {
  constexpr std::size_t kBodyBytesMax = (std::size_t{4} << 30) - 1;  // what simdjson can parse
  curl::Client::Options client{.ca_file = options.ca_cert,
                               .verify_server = !options.insecure,
                               .body_bytes_max = kBodyBytesMax};
  if (!options.client_cert.empty() && !options.client_key.empty()) {
    client.certificate_file = options.client_cert;
    client.key_file = options.client_key;
  }
  return client;
}

NodeClient::Options node_options(const Options& options) {
  NodeClient::Options node{.hosts = {address_of(options)},
                           .scheme = options.scheme,
                           .prefix = options.prefix,
                           .login = options.user.value_or(environment_variable("RQLITE_USER")),
                           .timeout = options.timeout};
  node.hosts.insert(node.hosts.end(), options.alternatives.begin(), options.alternatives.end());
  if (!options.user) node.token = trimmed(environment_variable("RQLITE_TOKEN"), " \t\r\n");
  if (!node.token.empty()) {
    if (!node.login.empty()) node.mistake = "set only one of RQLITE_USER and RQLITE_TOKEN";
    if (node.token.find_first_of(" \t\r\n") != std::string::npos) {
      node.mistake = "RQLITE_TOKEN must be one word";
    }
    return node;
  }
  if (node.login.empty()) return node;
  if (node.login.contains(':')) return node;
  if (const auto password = terminal::ask_for_password("Password of " + node.login + ": ")) {
    node.login += ":" + *password;
  } else {
    node.mistake = "the user must be given as name:password";
  }
  return node;
}

class Shell {
 public:
  explicit Shell(const Options& options)
      : options_(options),
        sender_(client_options(options)),
        node_(sender_, node_options(options)),
        console_(out_, errors_, streams_.is_shown),
        session_(node_, console_) {
    session_.settings().bail = options.bail;
    session_.settings().exits_on_error = options.exit_on_error;
  }

  int run() {
    if (const Status status = check_files(options_); !status.ok()) {
      console_.write_error(status.text());
      return finish(false);
    }
    if (options_.client_cert.empty() != options_.client_key.empty()) {
      console_.advise("no certificate is sent: that needs both --client-cert and --client-key");
    }
    if (options_.commands.empty()) return finish(run_session());
    for (const std::string& command : options_.commands) {
      const bool is_empty = !is_command(trimmed(command)) && !sql::StatementReader(command).next();
      if (!is_empty && !session_.run(command)) break;
    }
    return finish(true);
  }

 private:
  // Returns whether there was a node to talk to.
  bool run_session() {
    const Result<curl::Response> status = node_.send({.url = "status"});
    if (!status.ok()) {
      console_.write_error(status.error().text());
      return false;
    }
    console_.write(
        fmt::format("Welcome to the rqlite CLI.\nEnter \".help\" for usage hints.\n"
                    "Connected to {} running version {}\n",
                    node_.url(), status->header("X-Rqlite-Version").value_or("unknown")));
    const std::string database = database_in_prompt(status->body);

    const std::string home = environment_variable("HOME");
    terminal::History history(home.empty() ? "" : home + "/.rqlite_history",
                              terminal::History::limit_of(std::getenv("RQLITE_HISTFILESIZE")));
    const Completer completer(posix_file_system(), [this] { return schema_names(); });
    std::optional<terminal::InterruptWatch> watch;
    std::unique_ptr<Input> input;
    if (streams_.has_editor()) {
      watch.emplace([this] { session_.interrupt(); });
      node_.ask_node_to_cancel();
      console_.set_pager(terminal::Pager::usual_command());
      run_settings_file(home + "/.rqliterc");
      input = std::make_unique<TypedInput>(out_, completer, history);
    } else {
      input = std::make_unique<PlainInput>(out_, session_.script(), streams_.has_prompt(),
                                           streams_.is_typed);
    }
    Place place{.is_piped = !streams_.is_typed};
    if (place.is_piped) place.file = std::make_shared<const std::string>("standard input");
    while (out_.error() == 0) {
      // Scripts know the prompt, so only a person sees the transaction in it.
      const bool shows_transaction = streams_.is_typed && session_.script().is_in_transaction();
      const std::optional<PastTarget>& at = session_.settings().at;
      const std::optional<ScriptReader::Piece> piece = input->next(
          (at ? at->name : database + node_.host()) + (shows_transaction ? "*> " : "> "));
      if (!piece) break;
      history.add(sql::on_one_line(trimmed(piece->text)).value_or(""));
      place.line = piece->line;
      // Pasted lines are a script, up to the last one.
      place.is_typed = streams_.is_typed && !input->has_next();
      const bool goes_on =
          piece->is_ambiguous
              ? session_.refuse_ambiguous(place)
              : session_.run(piece->text, place, std::bind_front(&Input::peek, input.get()));
      if (goes_on) continue;
      if (!streams_.is_typed || !session_.script().is_stopped()) break;
      node_.resume();  // for a rollback after an interrupt
      session_.script().resume();
      while (input->has_next()) (void)input->next("");
    }
    session_.script().run_rest();
    history.save();
    console_.write("bye~\n");
    return true;
  }

  // What people want at the start of each session, such as `.mode box`.
  void run_settings_file(const std::string& path) {
    if (file_exists(path)) session_.run(".read " + path, {.is_typed = true});
  }

  // For completions. Without an answer within a moment, there are none.
  SchemaNames schema_names() {
    constexpr std::string_view kColumns =
        "SELECT m.name, p.name FROM sqlite_master m JOIN pragma_table_info(m.name) p "
        "WHERE m.type IN ('table', 'view')";
    SchemaNames names;
    node_.resume();
    std::string url = "db/query?level=none&q=" + percent_encode(kColumns);
    if (const std::optional<PastTarget>& at = session_.settings().at) {
      add_to_query(url, at->parameters + (at->is_local ? "&noleader" : ""));
    }
    Result<curl::Response> response = node_.ask_briefly(url);
    if (!response.ok()) return names;
    const Result<output::SqlResponse> parsed =
        output::SqlResponse::parse(std::move(response->body));
    if (!parsed.ok() || parsed->results.size() != 1) return names;
    const std::vector<output::Cell>& cells = parsed->results.front().cells;
    for (std::size_t i = 0; i + 1 < cells.size(); i += 2) {
      names.columns.push_back({std::string(cells[i].text), std::string(cells[i + 1].text)});
    }
    return names;
  }

  // Returns whether there were any.
  bool save_abandoned_tables() {
    const std::string_view sql = session_.script().abandoned_tables();
    if (sql.empty()) return false;
    const std::string folder = environment_variable("TMPDIR");
    const std::string path = fmt::format("{}/rqlite-tables-{:016x}.sql",
                                         folder.empty() ? "/tmp" : folder, random_from_system());
    umask(S_IRWXG | S_IRWXO);
    const Status saved = posix_file_system().replace_file(path, std::string(sql) + "\n");
    console_.write_error(saved.ok()
                             ? "the script has not ended as written. To get its temporary tables "
                               "back: .read " +
                                   path
                             : "the script's temporary tables are lost: " + saved.text());
    return true;
  }

  int finish(bool is_connected) {
    session_.script().end();
    const bool has_abandoned = save_abandoned_tables();
    out_.flush();
    // A reader that has seen enough, such as `head`, is no error.
    if (out_.error() != 0 && out_.error() != EPIPE) {
      fmt::print(stderr, "rqlite: {}\n", status_from_errno("write", out_.error()).text());
    }
    if (session_.exit_status() != 0) return session_.exit_status();
    const bool has_failed = !is_connected || session_.has_failed() || out_.error() != 0;
    // A person has seen the errors of a session, and has perhaps corrected them.
    const bool is_attended = streams_.is_typed && options_.commands.empty() && is_connected;
    const bool tells_failure = !is_attended || options_.exit_on_error || options_.bail;
    return (tells_failure && has_failed) || session_.script().is_stopped() || has_abandoned ? 1 : 0;
  }

  const Options options_;
  const Streams streams_;
  StreamSink out_{stdout};
  StreamSink errors_{stderr};
  CurlSender sender_;
  NodeClient node_;
  Console console_;
  Session session_;
};

}  // namespace

int run_shell(const std::vector<std::string>& arguments) {
  signal(SIGPIPE, SIG_IGN);  // a write that fails says so
  // Terminals speak UTF-8, whatever the environment says about languages.
  (void)std::setlocale(LC_CTYPE, "C.UTF-8");
  Result<Options> options = parse_options(arguments, file_exists);
  if (!options.ok()) {
    fmt::print(stderr, "ERR! {}\n", options.error().text());
    return 1;
  }
  if (options->wants_help || options->wants_version) {
    const bool is_shown = Streams().is_shown;
    const std::string text = options->wants_help ? usage() : version_text(is_shown) + "\n";
    fmt::print("{}", is_shown ? fold_indented_lines(text) : text);
    return 0;
  }
  const char* const host = std::getenv("RQLITE_HOST");
  if (host != nullptr && !options->has_address) {
    if (const Status status = apply_host_variable(host, *options); !status.ok()) {
      fmt::print(stderr, "{}\n", status.text());
      return 1;
    }
  }
  return Shell(*options).run();
}

}  // namespace rqlite::shell
