#include "common/base/log.h"

#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <memory>
#include <string>

#include "common/base/secrets.h"

namespace rqlite {
namespace {

// One sink for every component, so that lines never mix.
spdlog::sinks::stderr_sink_mt& sink() {
  static const auto instance = [] {
    auto made = std::make_shared<spdlog::sinks::stderr_sink_mt>();
    made->set_pattern("[%n] %Y/%m/%d %H:%M:%S %v");
    return made;
  }();
  return *instance;
}

}  // namespace

void log_line(Severity severity, std::string_view component, std::string_view text) {
  // Here, so that no caller has to: errors name the URLs that failed, for example.
  std::string shown = without_secrets(text);
  if (severity == Severity::kWarning) shown.insert(0, "WARNING: ");
  sink().log(spdlog::details::log_msg(spdlog::string_view_t(component.data(), component.size()),
                                      spdlog::level::info,
                                      spdlog::string_view_t(shown.data(), shown.size())));
}

}  // namespace rqlite
