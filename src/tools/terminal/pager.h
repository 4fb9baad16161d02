#pragma once

#include <sys/types.h>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace rqlite::terminal {

// How much the terminal shows at a time; 0 if that is not known.
struct ScreenSize {
  std::size_t lines = 0;
  std::size_t columns = 0;
};
ScreenSize screen_size();

// The program that shows a long text page by page.
class Pager {
 public:
  // The command in $PAGER. Without this variable: `less`, if it is installed. Empty: there is none.
  static std::string usual_command();

  // Starts the command; nullptr if that fails.
  static std::unique_ptr<Pager> start(const std::string& command);
  // Waits until the user leaves it.
  ~Pager();
  Pager(const Pager&) = delete;

  // Returns false once the user has left it.
  bool write(std::string_view text);

 private:
  Pager(pid_t process, int input) : process_(process), input_(input) {}

  const pid_t process_;
  const int input_;
};

}  // namespace rqlite::terminal
