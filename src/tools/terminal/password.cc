#include "tools/terminal/password.h"

#include <termios.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <memory>

#include "common/base/text.h"

namespace rqlite::terminal {

std::optional<std::string> ask_for_password(const std::string& prompt) {
  // Standard input and output may belong to a script.
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> terminal(std::fopen("/dev/tty", "r+e"),
                                                                 &std::fclose);
  if (!terminal) return std::nullopt;
  const int descriptor = fileno(terminal.get());
  termios usual{};
  if (tcgetattr(descriptor, &usual) != 0) return std::nullopt;
  termios silent = usual;
  silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  tcsetattr(descriptor, TCSAFLUSH, &silent);
  std::fputs(prompt.c_str(), terminal.get());
  std::fflush(terminal.get());
  std::array<char, 1024> line{};
  const bool has_line =
      std::fgets(line.data(), static_cast<int>(line.size()), terminal.get()) != nullptr;
  tcsetattr(descriptor, TCSAFLUSH, &usual);
  std::fputs("\n", terminal.get());
  if (!has_line) return std::nullopt;
  return without_line_end(line.data());
}

}  // namespace rqlite::terminal
