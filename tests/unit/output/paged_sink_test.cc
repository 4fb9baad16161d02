#include "tools/output/paged_sink.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdio>
#include <memory>
#include <utility>

#include "output/string_sink.h"

namespace rqlite::output {
namespace {

// A screen with three lines, of which the prompt takes one.
constexpr terminal::ScreenSize kScreen{.lines = 3, .columns = 5};

// What reaches the terminal, and whether a pager was wanted. There is none.
std::pair<std::string, bool> shown(std::initializer_list<std::string_view> texts) {
  StringSink screen;
  bool is_wanted = false;
  {
    PagedSink pages(screen, kScreen, [&] {
      is_wanted = true;
      return nullptr;
    });
    for (const std::string_view text : texts) pages.write(text);
  }
  return {screen.take(), is_wanted};
}

TEST(PagedSinkTest, OnlyWhatDoesNotFitNeedsAPager) {
  using Shown = std::pair<std::string, bool>;
  EXPECT_EQ(shown({}), Shown("", false));
  EXPECT_EQ(shown({"12345\n", "x\n"}), Shown("12345\nx\n", false));
  EXPECT_EQ(shown({"a\n", "b\n", "c\n", "d\n"}), Shown("a\nb\nc\nd\n", true));
  EXPECT_EQ(shown({"123456\n"}), Shown("123456\n", true));
}

TEST(PagedSinkTest, ThePagerGetsEverythingUntilTheUserLeaves) {
  StringSink screen;
  const std::string file = ::testing::TempDir() + "/pages";
  {
    PagedSink pages(screen, kScreen, [&] { return terminal::Pager::start("cat > " + file); });
    for (int i = 0; i < 4; i++) pages.write("line\n");
    EXPECT_TRUE(pages.wants_more());
  }
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(std::fopen(file.c_str(), "r"),
                                                               &std::fclose);
  std::array<char, 100> text{};
  ASSERT_NE(opened, nullptr);
  EXPECT_EQ(std::fread(text.data(), 1, text.size(), opened.get()), 20U);
  EXPECT_EQ(screen.take(), "");
}

}  // namespace
}  // namespace rqlite::output
