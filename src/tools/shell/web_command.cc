#include <string>

#include "tools/shell/commands.h"
#include "tools/shell/session.h"
#include "tools/terminal/browser.h"

namespace rqlite::shell {

Status open_console(Session& session, const std::string& /*argument*/) {
  constexpr const char* kPath = "console/";
  const Status served = session.request({.url = kPath}).status();
  if (!served.ok()) return served.with_context("the node does not serve its console");
  const std::string url = session.node().url_of(kPath);
  session.console().write_line(url);
  session.console().flush();
  if (const Status opened = terminal::open_in_browser(url); !opened.ok()) {
    session.console().advise(opened.text());
  }
  return {};
}

}  // namespace rqlite::shell
