#include "tools/terminal/line_editor.h"

#include <fmt/format.h>
#include <histedit.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <optional>
#include <utility>

#include "common/base/check.h"
#include "common/base/text_encoding.h"
#include "tools/terminal/key_reader.h"
#include "tools/terminal/pager.h"
#include "tools/terminal/printable.h"

namespace rqlite::terminal {
namespace {

volatile sig_atomic_t window_has_changed = 0;

void note_window_change(int /*signal*/) { window_has_changed = 1; }

// wchar_t is UTF-32 on Linux.
std::string to_utf8(const wchar_t* begin, const wchar_t* end) {
  std::string text;
  for (; begin != end; begin++) append_utf8(text, static_cast<char32_t>(*begin));
  return text;
}

std::wstring to_wide(std::string_view text) {
  std::wstring wide;
  while (!text.empty()) {
    wide += static_cast<wchar_t>(take_character(text).value_or(U'\ufffd'));
  }
  return wide;
}

}  // namespace

std::string Completions::common_start() const {
  if (words.empty()) return {};
  std::string start = words.front();
  for (const std::string& word : words) {
    const auto [end, unused] = std::ranges::mismatch(start, word);
    start.erase(end, start.end());
  }
  // Not half of a character.
  while (!start.empty() && start != words.front() &&
         (static_cast<unsigned char>(words.front()[start.size()]) & 0xc0) == 0x80) {
    start.pop_back();
  }
  return start;
}

// libedit calls its functions with the EditLine, whose client data is this object.
class LineEditor::Implementation {
 public:
  Implementation(Completer completer, const History& history)
      : completer_(std::move(completer)),
        history_(history),
        search_(history),
        editor_(el_init("rqlite", stdin, stdout, stderr)),
        entries_(history_winit()) {
    CHECK(editor_ != nullptr && entries_ != nullptr);
    el_wset(editor_, EL_CLIENTDATA, this);
    el_wset(editor_, EL_GETCFN, &Implementation::read_key);
    el_wset(editor_, EL_PROMPT, &Implementation::prompt);
    el_set(editor_, EL_EDITOR, "emacs");
    // Ctrl-C and the like are keys like all others while a line is edited. While a command runs,
    // Ctrl-C interrupts it, and everything else waits for the next line.
    el_set(editor_, EL_SETTY, "-d", "-isig", nullptr);
    el_set(editor_, EL_SETTY, "-x", "-icanon", "-echo", nullptr);
    bind_keys();
    HistEventW event;
    history_w(entries_, &event, H_SETSIZE, 10'000);
    el_wset(editor_, EL_HIST, &history_w, entries_);

    struct sigaction action{};
    action.sa_handler = &note_window_change;  // without SA_RESTART: it ends the read
    sigaction(SIGWINCH, &action, nullptr);
  }
  ~Implementation() {
    el_end(editor_);
    history_wend(entries_);
  }
  Implementation(const Implementation&) = delete;

  Line read(const std::string& prompt) {
    prompt_ = to_wide(prompt);
    is_dropped_ = false;
    add_new_entries();
    write(KeyReader::kMarkPastes);
    // libedit does this only after it has shown the prompt. A Ctrl-C in between would be a signal.
    el_set(editor_, EL_PREP_TERM, 1);
    int length = 0;
    const wchar_t* const text = el_wgets(editor_, &length);
    Line line;
    if (is_dropped_) {
      line.end = Line::End::kDropped;
    } else if (text == nullptr || length <= 0) {
      write("\n");
      line.end = Line::End::kClosed;
    } else {
      line.text = to_utf8(text, text + length);
      while (line.text.ends_with('\n') || line.text.ends_with('\r')) line.text.pop_back();
      line.is_followed = has_pasted_line();
    }
    was_followed_ = line.is_followed;
    if (!line.is_followed) write(KeyReader::kDoNotMarkPastes);
    return line;
  }

 private:
  using Key = unsigned char (*)(EditLine*, int);

  static Implementation& of(EditLine* editor) {
    void* self = nullptr;
    el_wget(editor, EL_CLIENTDATA, &self);
    return *static_cast<Implementation*>(self);
  }

  static void write(std::string_view text) {
    (void)std::fwrite(text.data(), 1, text.size(), stdout);
    (void)std::fflush(stdout);
  }

  void bind_keys() {
    struct OwnKey {
      const char* name;
      const char* help;
      Key function;
      std::array<const char*, 3> keys;
    };
    const std::array<OwnKey, 6> own{{
        {"shell-drop", "Drop the line", &Implementation::drop, {"^C"}},
        {"shell-end", "Delete a character, or leave", &Implementation::end, {"^D"}},
        {"shell-complete", "Complete the word", &Implementation::complete, {"^I"}},
        {"shell-paste", "Insert pasted text", &Implementation::paste, {"^\\"}},
        {"shell-previous",
         "Go back in the history",
         &Implementation::go_back,
         {"^P", "\033[A", "\033OA"}},
        {"shell-next",
         "Go forth in the history",
         &Implementation::go_forth,
         {"^N", "\033[B", "\033OB"}},
    }};
    for (const OwnKey& each : own) {
      el_set(editor_, EL_ADDFN, each.name, each.help, each.function);
      for (const char* key : each.keys) {
        if (key != nullptr) el_set(editor_, EL_BIND, key, each.name, nullptr);
      }
    }
    constexpr std::array<std::pair<const char*, const char*>, 14> kKeys{{
        {"^R", "em-inc-search-prev"},
        {"^U", "vi-kill-line-prev"},
        {"^W", "ed-delete-prev-word"},
        {"^L", "ed-clear-screen"},
        {"\033[H", "ed-move-to-beg"},
        {"\033OH", "ed-move-to-beg"},
        {"\033[1~", "ed-move-to-beg"},
        {"\033[F", "ed-move-to-end"},
        {"\033OF", "ed-move-to-end"},
        {"\033[4~", "ed-move-to-end"},
        {"\033[3~", "ed-delete-next-char"},
        {"\033[1;5C", "em-next-word"},
        {"\033[1;5D", "ed-prev-word"},
        {"\033d", "em-delete-next-word"},
    }};
    for (const auto& [key, function] : kKeys) el_set(editor_, EL_BIND, key, function, nullptr);
  }

  // Gives libedit the entries for its own search, Ctrl-R.
  void add_new_entries() {
    for (; entries_added_ < history_.entries().size(); entries_added_++) {
      HistEventW event;
      const std::wstring entry = to_wide(history_.entries()[entries_added_]);
      history_w(entries_, &event, H_ENTER, entry.c_str());
    }
  }

  static wchar_t* prompt(EditLine* editor) { return of(editor).prompt_.data(); }

  static int read_key(EditLine* editor, wchar_t* to) {
    Implementation& self = of(editor);
    while (true) {
      if (const std::optional<char32_t> key = self.keys_.next()) {
        *to = static_cast<wchar_t>(*key);
        return 1;
      }
      if (!self.read_bytes()) return 0;
    }
  }

  // Waits for input of the terminal. Returns false if it is closed.
  bool read_bytes() {
    std::array<char, 4096> buffer;
    while (true) {
      const ssize_t got = ::read(STDIN_FILENO, buffer.data(), buffer.size());
      if (got > 0) {
        keys_.add({buffer.data(), static_cast<std::size_t>(got)});
        return true;
      }
      if (got == 0 || errno != EINTR) return false;
      if (std::exchange(window_has_changed, 0) != 0) {
        el_resize(editor_);
        el_set(editor_, EL_REFRESH);
      }
    }
  }

  bool has_pasted_line() {
    // A long paste arrives in pieces.
    constexpr int kNextPieceMs = 100;
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    if (keys_.is_empty() && poll(&input, 1, was_followed_ ? kNextPieceMs : 0) > 0) read_bytes();
    while (true) {
      if (const std::optional<bool> known = keys_.has_pasted_line()) return *known;
      if (!read_bytes()) return false;
    }
  }

  [[nodiscard]] std::string line() const {
    const LineInfoW* const info = el_wline(editor_);
    return to_utf8(info->buffer, info->lastchar);
  }
  void move_to_end() const {
    const LineInfoW* const info = el_wline(editor_);
    el_cursor(editor_, static_cast<int>(info->lastchar - info->cursor));
  }
  // Replaces the line by an entry of the history, if there is one.
  unsigned char recall(const std::optional<std::string>& entry) const {
    if (!entry) return CC_ERROR;
    move_to_end();
    const LineInfoW* const info = el_wline(editor_);
    el_wdeletestr(editor_, static_cast<int>(info->lastchar - info->buffer));
    el_winsertstr(editor_, to_wide(*entry).c_str());
    return CC_REFRESH;
  }

  // Ends the line, which then shows that it was dropped.
  static unsigned char drop(EditLine* editor, int /*key*/) {
    of(editor).move_to_end();
    el_winsertstr(editor, L"^C");
    el_wpush(editor, L"\r");
    of(editor).is_dropped_ = true;
    return CC_REFRESH;
  }

  static unsigned char end(EditLine* editor, int /*key*/) {
    const LineInfoW* const info = el_wline(editor);
    if (info->buffer == info->lastchar) return CC_EOF;
    if (info->cursor == info->lastchar) return CC_ERROR;
    el_cursor(editor, 1);
    el_wdeletestr(editor, 1);
    return CC_REFRESH;
  }

  static unsigned char paste(EditLine* editor, int /*key*/) {
    el_winsertstr(editor, to_wide(of(editor).keys_.pasted()).c_str());
    return CC_REFRESH;
  }

  static unsigned char go_back(EditLine* editor, int /*key*/) {
    Implementation& self = of(editor);
    return self.recall(self.search_.previous(self.line()));
  }

  static unsigned char go_forth(EditLine* editor, int /*key*/) {
    Implementation& self = of(editor);
    return self.recall(self.search_.next(self.line()));
  }

  static unsigned char complete(EditLine* editor, int /*key*/) {
    const LineInfoW* const info = el_wline(editor);
    const std::string line = to_utf8(info->buffer, info->cursor);
    const Completions found = of(editor).completer_(line);
    if (found.words.empty()) return CC_ERROR;
    std::string start = found.common_start();
    const std::string typed = line.substr(found.begin);
    const bool is_whole = found.words.size() == 1;
    if (is_whole && !start.ends_with('/')) start += ' ';
    if (start.size() > typed.size()) {
      el_wdeletestr(editor, static_cast<int>(characters_in(typed)));
      el_winsertstr(editor, to_wide(start).c_str());
      return CC_REFRESH;
    }
    show(found.words);
    return CC_REDISPLAY;
  }

  // Lists the words below the line, in columns.
  static void show(const std::vector<std::string>& words) {
    constexpr std::size_t kWordsMax = 100;
    std::size_t width = 0;
    for (const std::string& word : words) width = std::max(width, columns_of(printable(word)) + 2);
    const std::size_t columns = screen_size().columns;
    const std::size_t per_line = std::max<std::size_t>(1, (columns > 0 ? columns : 80) / width);
    std::string text = "\r\n";
    for (std::size_t i = 0; i < std::min(words.size(), kWordsMax); i++) {
      const std::string word = printable(words[i]);
      text += word;
      const bool is_last = (i + 1) % per_line == 0 || i + 1 == words.size();
      text += is_last ? "\r\n" : std::string(width - columns_of(word), ' ');
    }
    if (words.size() > kWordsMax) text += fmt::format("\r\n{} more\r\n", words.size() - kWordsMax);
    write(text);
  }

  const Completer completer_;
  const History& history_;
  HistorySearch search_;
  EditLine* const editor_;
  HistoryW* const entries_;
  std::size_t entries_added_ = 0;
  KeyReader keys_;
  std::wstring prompt_;
  bool is_dropped_ = false;
  bool was_followed_ = false;  // the last line
};

LineEditor::LineEditor(Completer completer, const History& history)
    : implementation_(std::make_unique<Implementation>(std::move(completer), history)) {}

LineEditor::~LineEditor() = default;

LineEditor::Line LineEditor::read(const std::string& prompt) {
  return implementation_->read(prompt);
}

}  // namespace rqlite::terminal
