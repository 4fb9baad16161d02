#include "common/base/log.h"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <ctime>
#include <memory>
#include <string>
#include <utility>

#include "common/base/secrets.h"

namespace rqlite {
namespace {

class WarningPrefix final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& to) override {
    constexpr std::string_view kPrefix = "WARNING: ";
    if (message.level >= spdlog::level::warn) to.append(kPrefix.begin(), kPrefix.end());
  }
  [[nodiscard]] std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<WarningPrefix>();
  }
};

// One sink for every component, so that lines never mix.
spdlog::sinks::stderr_sink_mt& sink() {
  static const auto instance = [] {
    auto made = std::make_shared<spdlog::sinks::stderr_sink_mt>();
    auto formatter = std::make_unique<spdlog::pattern_formatter>();
    formatter->add_flag<WarningPrefix>('*').set_pattern("[%n] %Y/%m/%d %H:%M:%S %*%v");
    made->set_formatter(std::move(formatter));
    return made;
  }();
  return *instance;
}

}  // namespace

void log_line(Severity severity, std::string_view component, std::string_view text) {
  // Here, so that no caller has to: errors name the URLs that failed, for example.
  const std::string shown = without_secrets(text);
  sink().log(spdlog::details::log_msg(
      spdlog::string_view_t(component.data(), component.size()),
      severity == Severity::kInfo ? spdlog::level::info : spdlog::level::warn,
      spdlog::string_view_t(shown.data(), shown.size())));
}

}  // namespace rqlite
