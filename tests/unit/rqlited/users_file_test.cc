#include "rqlited/users_file.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "fakes/captured_log.h"
#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"

namespace rqlite::rqlited {
namespace {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

class UsersFileTest : public ::testing::Test {
 protected:
  UsersFileTest() {
    write(users("old"));
    const auto opened = file_.open();
    EXPECT_TRUE(opened.ok()) << opened.status().text();
    (void)log_.lines();
  }

  static std::string users(const std::string& password) {
    return R"([{"username": "bob", "password": ")" + password + R"(", "perms": ["query"]}])";
  }
  void write(const std::string& text) {
    clock_.advance(10s);
    disk_.set_time(clock_.wall_now());
    ASSERT_TRUE(disk_.replace_file("/users", text).ok());
  }
  // Whether the credentials from look() let bob in with `password`.
  static bool knows(const std::shared_ptr<const auth::Credentials>& credentials,
                    const std::string& password) {
    return credentials &&
           credentials->check(auth::Login{"bob", password}, {auth::Permission::kQuery}).verdict ==
               auth::Credentials::Verdict::kAllowed;
  }

  const std::string stays_ = "failed to reload credential store, keeping the current one: ";
  const std::string reloaded_ = "reloaded credential store from /users";
  SimFileSystem disk_;
  FakeClock clock_;
  CapturedLog log_;
  ReloadStates states_;
  UsersFile file_{"/users", disk_, clock_, states_};
};

TEST_F(UsersFileTest, AChangeTakesEffectOnce) {
  EXPECT_EQ(file_.look(false), nullptr);
  write(users("new"));
  EXPECT_TRUE(knows(file_.look(false), "new"));
  EXPECT_EQ(file_.look(false), nullptr);
  EXPECT_EQ(log_.lines(), Lines{reloaded_});
}

TEST_F(UsersFileTest, EachChangeThatCannotBeUsedIsToldOnce) {
  for (int i = 0; i < 2; i++) {
    write("[" + std::string(static_cast<std::size_t>(i), ' '));
    for (int look = 0; look < 3; look++) EXPECT_EQ(file_.look(false), nullptr);
    const std::string column = std::to_string(i + 2);
    EXPECT_EQ(log_.lines(), Lines{stays_ + "/users: invalid JSON: line 1, column " + column +
                                  ": the text ends too soon"});
  }
  write(users("new"));
  EXPECT_TRUE(knows(file_.look(false), "new"));
}

TEST_F(UsersFileTest, DeletedAndRestoredFileIsLoggedOnce) {
  for (int i = 0; i < 2; i++) {
    ASSERT_TRUE(disk_.remove("/users").ok());
    for (int look = 0; look < 3; look++) EXPECT_EQ(file_.look(false), nullptr);
    EXPECT_EQ(log_.lines(), Lines{stays_ + "stat /users: no such file or directory"});
    write(users("old"));
    for (int look = 0; look < 3; look++) EXPECT_EQ(file_.look(false), nullptr);
    EXPECT_EQ(log_.lines(), Lines{reloaded_});
  }
}

TEST_F(UsersFileTest, RequestedReloadIsAlwaysLogged) {
  EXPECT_EQ(file_.look(true), nullptr);
  EXPECT_EQ(log_.lines(), Lines{reloaded_});
  write("[5]");
  EXPECT_EQ(file_.look(false), nullptr);
  EXPECT_EQ(file_.look(true), nullptr);
  EXPECT_EQ(log_.lines(), Lines(2, stays_ + "/users: entry 1: is not an object"));
}

TEST_F(UsersFileTest, APermissionThatIsMisspelledIsNamed) {
  write(R"([{"username": "bob", "perms": ["query", "exceute"]}])");
  EXPECT_NE(file_.look(false), nullptr);
  EXPECT_EQ(log_.lines(),
            (Lines{"WARNING: /users, user \"bob\": perms has the unknown permission \"exceute\", "
                   "which allows nothing: correct or remove it",
                   reloaded_}));
}

}  // namespace
}  // namespace rqlite::rqlited
