#include <fmt/format.h>

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/fold.h"
#include "common/base/text.h"
#include "tools/shell/commands.h"
#include "tools/shell/session.h"
#include "tools/shell/words.h"

namespace rqlite::shell {
namespace {

struct HelpTopic {
  std::string_view name;
  std::string_view commands;
  std::string_view example;  // for the overview
};

constexpr std::array kHelpTopics{
    HelpTopic{"Schema", ".tables .describe .schema .indexes .extensions", ".describe orders"},
    HelpTopic{"Results", ".mode .headers .nullvalue .separator .blobarray .changes .timer .watch",
              ".mode box"},
    HelpTopic{"Files", ".import .read .output .once", ".import --infer-types orders.csv orders"},
    HelpTopic{"Backups", ".backup .dump .restore .restore-table .boot", ".backup shop.sqlite"},
    HelpTopic{"Mistakes", ".dry-run .history .at .undo",
              ".dry-run DELETE FROM orders WHERE total = 0"},
    HelpTopic{"Cluster", ".nodes .leader .stepdown .promote .demote .remove", ".nodes all"},
    HelpTopic{"Node", ".ready .status .queue .expvar .snapshot .reap .sysdump .web",
              ".queue failed"},
    HelpTopic{"Session", ".show .pager .bail .consistency .forcewrites .help .exit .quit",
              ".pager off"},
};

// For the help on single commands, besides the examples of the topics.
constexpr auto kMoreExamples = std::to_array<std::string_view>({
    ".at before 4711",
    ".dump orders.sql orders,customers",
    ".history --table orders --min-rows 100",
    ".nullvalue ''",
    ".once orders.csv",
    ".read migration.sql",
    ".restore shop.sqlite",
    ".restore-table shop.sqlite orders",
    ".separator ;",
    ".status store",
    ".tables order%",
    ".undo 4711 --confirm",
    ".watch SELECT count(*) FROM orders",
});

// Fits a screen of 24 lines and 80 columns.
std::string help_overview() {
  std::string text = "Type SQL, such as SELECT * FROM orders; or one of these commands.\n\n";
  for (const HelpTopic& each : kHelpTopics) {
    text +=
        fmt::format("{:<10}{}\n{:<12}Example: {}\n", each.name, each.commands, "", each.example);
  }
  return text +
         "\nFor details, name a command or a topic: .help import, .help backups, .help all\n";
}

// As in rqlite.
std::string help_for_scripts() {
  std::string text;
  for (const Command& each : commands()) {
    if (!each.syntax.empty()) text += fmt::format("{:<46}{}\n", each.syntax, each.description);
  }
  return text;
}

std::string help_on(const Command& command) {
  std::string text = fmt::format("  {}\n      {}\n", command.syntax, command.description);
  const auto add = [&](std::string_view example) {
    if (find_command(example) == &command) text += fmt::format("      Example: {}\n", example);
  };
  for (const HelpTopic& each : kHelpTopics) add(each.example);
  for (const std::string_view each : kMoreExamples) add(each);
  return text;
}

// Empty if no topic has this name.
std::string help_on_topics(std::string_view name) {
  std::string text;
  for (const HelpTopic& topic : kHelpTopics) {
    if (name != "all" && !equal_ignoring_case(name, topic.name)) continue;
    text += fmt::format("{}{}\n", text.empty() ? "" : "\n", topic.name);
    std::string_view rest = topic.commands;
    while (const std::optional<std::string> word = take_word(rest)) {
      if (const Command* const command = find_command(*word)) text += help_on(*command);
    }
  }
  return text;
}

}  // namespace

Status show_help(Session& session, const std::string& argument) {
  Console& console = session.console();
  std::string_view rest = trimmed(argument, " \t;");
  if (rest.empty()) console.write(console.is_terminal() ? help_overview() : help_for_scripts());
  while (const std::optional<std::string> word = take_word(rest)) {
    std::string text = help_on_topics(*word);
    if (text.empty()) {
      const std::string name = word->starts_with('.') ? *word : "." + *word;
      const Command* const command = find_command(name);
      if (command == nullptr) return unknown_command(name);
      text = help_on(listed_as(*command));
    }
    console.write(fold_indented_lines(text));
  }
  return {};
}

}  // namespace rqlite::shell
