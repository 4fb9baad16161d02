#include "rqlited/profiles.h"

#include <gtest/gtest.h>

#include "fakes/fake_clock.h"
#include "fakes/sim_file_system.h"

namespace rqlite::rqlited {
namespace {

class ProfilesTest : public ::testing::Test {
 protected:
  ProfilesTest() { EXPECT_TRUE(files_.make_directories("/p").ok()); }
  Status create(const Profiles::Paths& paths) { return profiles_.create(files_, paths); }

  SimFileSystem files_;
  FakeClock clock_;
  Profiles profiles_{clock_};
};

TEST_F(ProfilesTest, AreMadeAtTheStartAndFilledAtTheEnd) {
  ASSERT_TRUE(create({"/p/cpu", "/p/mem", "/p/trace"}).ok());
  for (const char* path : {"/p/cpu", "/p/mem", "/p/trace"}) {
    EXPECT_EQ(*files_.read_file(path), "") << path;
  }
  clock_.advance(std::chrono::seconds(90));
  profiles_.write([] { return Bytes("figures 1\n"); });
  EXPECT_TRUE(files_.read_file("/p/cpu")->starts_with(
      "CPU time by thread, in the 90.0 s that the process ran.\n"));
  EXPECT_TRUE(files_.read_file("/p/mem")->starts_with("<malloc version="));
  EXPECT_EQ(*files_.read_file("/p/trace"), "figures 1\n");
}

TEST_F(ProfilesTest, UnrequestedProfilesAreNotCreated) {
  ASSERT_TRUE(create({}).ok());
  profiles_.write([]() -> Bytes {
    ADD_FAILURE() << "nobody wants metrics";
    return {};
  });
  EXPECT_TRUE(files_.list("/p")->empty());
}

TEST_F(ProfilesTest, TheErrorNamesTheFile) {
  EXPECT_EQ(create({"/n/c", "", ""}).text(),
            "failed to create CPU profile file at /n/c: open /n/c: no such file or directory");
  EXPECT_EQ(create({"", "/n/m", ""}).text(),
            "failed to create memory profile file at /n/m: open /n/m: no such file or directory");
  EXPECT_EQ(create({"/p/c", "", "/n/t"}).text(),
            "failed to create trace profile file at /n/t: open /n/t: no such file or directory");
}

TEST_F(ProfilesTest, FullDiskDoesNotPreventStop) {
  ASSERT_TRUE(create({"/p/cpu", "", "/p/trace"}).ok());
  files_.set_capacity(20);
  profiles_.write([] { return Bytes("figures 1\n"); });
  EXPECT_EQ(*files_.read_file("/p/trace"), "figures 1\n");
}

}  // namespace
}  // namespace rqlite::rqlited
