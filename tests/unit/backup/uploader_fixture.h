#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "backup/fake_storage.h"
#include "fakes/captured_log.h"
#include "fakes/fake_clock.h"
#include "fakes/fake_sleeper.h"
#include "fakes/sim_file_system.h"
#include "services/backup/object_names.h"
#include "services/backup/uploader.h"

namespace rqlite::backup {

class UploaderTest : public ::testing::Test {
 protected:
  UploaderTest() {
    EXPECT_TRUE(files_.make_directories("/scratch").ok());
    clock_.set_wall(*parse_time("2026-07-05T12:00:00Z"));
    database_.clock = &clock_;
    use({.place = DirectoryConfig{"/srv", "db"},
         .interval = std::chrono::minutes(1),
         .compress = false});
  }

  void use(BackupConfig config) {
    uploader_ = std::make_unique<Uploader>(
        std::move(config),
        Uploader::Dependencies{
            database_,
            storage_,
            files_,
            clock_,
            sleeper_,
            origins_,
            [] { return "/scratch/1"; },
            "/scratch/forks",
            nullptr,
            [this] { return is_superseded_ ? Owner::kAnother : Owner::kUnknown; },
            {},
            {},
            [this] { return has_failed_verification_; },
            "/record"});
  }
  // Changes the data, and checks a minute later.
  void next() {
    clock_.advance(std::chrono::minutes(1));
    database_.now.index++;
    uploader_->check();
  }

  CapturedLog log_;
  SimFileSystem files_;
  FakeClock clock_;
  FakeSleeper sleeper_{clock_};
  FakeDatabase database_;
  FakeStorage storage_;
  std::vector<Version> origins_;
  bool is_superseded_ = false;
  bool has_failed_verification_ = false;
  std::unique_ptr<Uploader> uploader_;
};

}  // namespace rqlite::backup
