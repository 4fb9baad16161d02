#include "services/jobs/job.h"

#include <gmock/gmock.h>

#include <string>

#include "storage/command/request.h"

namespace rqlite::jobs {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

TEST(JobTest, ReadsAllKeys) {
  const auto jobs = parse_jobs(R"([{"name": "a", "every": "1m", "sql": "DELETE FROM t; -- old"},
    {"name": "b", "every": "7d", "offset": "3h", "timeout": "2s", "repeat": true,
     "sql": ["DELETE FROM t", "DELETE FROM u"]}])");
  ASSERT_EQ(jobs.status().text(), "");
  const Job &a = jobs->at(0), &b = jobs->at(1);
  EXPECT_TRUE(a.every == 1min && a.offset == 0s && a.timeout == 1min && !a.repeats);
  EXPECT_TRUE(b.every == 168h && b.offset == 3h && b.timeout == 2s && b.repeats);
  EXPECT_FALSE(command::RequestReader(command::first_request(a.request)).flags().transaction);
  const command::RequestReader request(command::first_request(b.request));
  EXPECT_TRUE(request.flags().transaction);
  EXPECT_EQ(request.user().name, "job:b");
  EXPECT_EQ(command::statements_in(b.request), 2U);
}

TEST(JobTest, VacuumIntoNeedsItsFolder) {
  const char* const file = R"([{"name": "a", "every": "1h", "sql": "VACUUM INTO '/copies/a.db'"}])";
  EXPECT_EQ(parse_jobs(file, "/copies").status().text(), "");
  EXPECT_THAT(parse_jobs(file, "/other").status().text(), HasSubstr("-vacuum-into-dir"));
}

TEST(JobTest, ErrorNamesTheJobAndTheKey) {
  for (const auto& [members, key] : std::initializer_list<std::pair<std::string, std::string>>{
           {R"("sql": "SELECT 1")", "every"},
           {R"("every": "1s")", "sql"},
           {R"("every": "999ms")", "every"},
           {R"("every": 60)", "every"},
           {R"("offset": "-1h")", "offset"},
           {R"("timeout": "0s")", "timeout"},
           {R"("repeat": "true")", "repeat"},
           {R"("sql": "DELETE FORM t")", "sql"},
           {R"("sql": ["DELETE FROM t", "VACUUM"])", "sql"},
           {R"("sql": [])", "sql"},
           {R"("sql": "-- nothing")", "sql"},
           {R"("sql": [["DELETE FROM t WHERE a = ?", 1]])", "sql"},
           {R"("sql": "DELETE FROM t; DELETE FROM u")", "sql"},
           {R"("sql": "PRAGMA journal_mode=off")", "sql"},
           {R"("sql": "VACUUM INTO 'copy.db'")", "sql"},
           {R"("every": "1s", "sql": "SELECT 1"}, {"name": "a")", "name"}}) {
    EXPECT_THAT(parse_jobs(R"([{"name": "a", )" + members + "}]").status().text(),
                HasSubstr(R"(job "a": key ")" + key))
        << members;
  }
  const std::string job = R"([{"name": "a", "every": "1s", "sql": "SELECT 1", )";
  EXPECT_THAT(parse_jobs(job + R"("cron": "*"}])").status().text(),
              HasSubstr(R"(job "a": unknown key "cron")"));
  EXPECT_THAT(parse_jobs(job + R"("every": "2s"}])").status().text(),
              HasSubstr(R"(job "a": the key "every" is repeated)"));
  EXPECT_TRUE(parse_jobs(job + R"("comment": "why"}])").ok());
  EXPECT_THAT(parse_jobs(R"([{"name": "a b"}])").status().text(),
              HasSubstr(R"(job 1: key "name")"));
  EXPECT_THAT(parse_jobs("{}").status().text(), HasSubstr("must be a list"));
  EXPECT_TRUE(parse_jobs("[]").ok());
}

}  // namespace
}  // namespace rqlite::jobs
