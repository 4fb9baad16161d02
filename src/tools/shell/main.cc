#include "tools/shell/shell.h"

int main(int argc, char** argv) {
  return rqlite::shell::run_shell(std::vector<std::string>(argv + 1, argv + argc));
}
