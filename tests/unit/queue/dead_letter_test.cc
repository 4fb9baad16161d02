#include "services/queue/letters/dead_letter.h"

#include <gtest/gtest.h>

#include "services/queue/letters/letter_filter.h"
#include "storage/command/request.h"
#include "storage/dedup/outcome_journal.h"

namespace rqlite::queue {
namespace {

// One character for each result: '.' success, 'x' error, 'l' error of one node.
command::RequestResult results_like(std::string_view pattern) {
  command::RequestResult result;
  for (const char each : pattern) {
    result.statements.push_back({.error = each == '.' ? "" : "error", .is_local = each == 'l'});
  }
  return result;
}

command::RequestResult failed_whole(BytesView error) { return {{}, std::string(error)}; }

// The texts that the letter keeps, and "?" if they may have been stored, or "!" if they depend on
// others.
std::string kept_of(const std::vector<std::string>& texts, const command::RequestResult& result,
                    bool is_transaction = false) {
  FailedRequest failed;
  {
    command::RequestBuilder builder(failed.encoded, {.transaction = is_transaction});
    for (const std::string& each : texts) builder.begin_statement(each);
  }
  failed.set_result(result);
  const DeadLetter letter = make_dead_letter(failed);
  command::RequestReader reader(command::first_request(letter.encoded));
  EXPECT_EQ(reader.flags().transaction, is_transaction);
  std::string kept;
  while (reader.next()) kept.append("[").append(reader.sql()).append("]");
  return kept + (letter.may_have_been_stored ? "?" : "") + (letter.depends_on_stored ? "!" : "");
}

TEST(DeadLetter, KeepsOnlyFailedStatements) {
  EXPECT_EQ(kept_of({"a", "", "a", "b", "c;", "d"}, results_like(".x.xl")), "[a][c;]");
}

TEST(DeadLetter, ShortenedOutcomeStillNamesTheFailedStatements) {
  const auto shortened =
      command::decode_result(dedup::kept_result(results_like("x.lxx."), 10, true));
  EXPECT_EQ(kept_of({"a", "b", "c", "d", "e", "f"}, *shortened), "[a][d][e]");
}

TEST(DeadLetter, ShortenedOutcomeStillMarksAStatementThatFailedMidway) {
  command::RequestResult result = results_like(".x..");
  result.has_partial_statement = true;
  const auto shortened = command::decode_result(dedup::kept_result(result, 10, true));
  EXPECT_EQ(kept_of({"a", "b", "c", "d"}, *shortened), "[b]?");
}

TEST(DeadLetter, RefusedRequestIsKeptWholeAndUnmarked) {
  const Bytes kept =
      command::encode_result({.statements = {}, .error = "full", .is_refused = true});
  EXPECT_EQ(kept_of({"BEGIN", "a", "END"}, *command::decode_result(kept)), "[BEGIN][a][END]");
}

TEST(DeadLetter, RolledBackRequestIsKeptWholeAndUnmarked) {
  command::RequestResult result = failed_whole("too many rows");
  result.is_rolled_back = result.has_partial_statement = true;
  EXPECT_EQ(kept_of({"BEGIN", "a", "b; c"}, result), "[BEGIN][a][b; c]");
}

// The letter of a request with three statements.
DeadLetter letter_of(const command::RequestResult& result, command::RequestFlags flags = {}) {
  FailedRequest failed;
  {
    command::RequestBuilder builder(failed.encoded, flags);
    for (const char* each : {"a", "b", "c"}) builder.begin_statement(each);
  }
  failed.set_result(result);
  return make_dead_letter(failed);
}

bool is_discarded_by_its_error(const DeadLetter& letter) {
  const LetterFilter filter{.error = letter.error};
  EXPECT_TRUE(filter.selects_part_of(letter));
  return filter.selects_whole(letter);
}

TEST(DeadLetter, IsDiscardedByAnErrorThatExplainsAllOfIt) {
  EXPECT_TRUE(is_discarded_by_its_error(letter_of(results_like("x.x"))));
  EXPECT_TRUE(is_discarded_by_its_error(letter_of(results_like(".x"), {.transaction = true})));
  EXPECT_TRUE(is_discarded_by_its_error(letter_of(failed_whole("too many rows"))));
}

TEST(DeadLetter, IsNotDiscardedByOneOfSeveralErrors) {
  command::RequestResult result = results_like("xxx");
  result.statements[2].error = "another";
  EXPECT_EQ(letter_of(result).other_error, "another");
  EXPECT_FALSE(is_discarded_by_its_error(letter_of(result)));
  const auto shortened = command::decode_result(dedup::kept_result(result, 10, true));
  EXPECT_FALSE(is_discarded_by_its_error(letter_of(*shortened)));
  command::RequestFlags imposed;
  impose_transaction(imposed);
  EXPECT_FALSE(is_discarded_by_its_error(letter_of(results_like("x"), imposed)));
}

TEST(DeadLetter, RecordWithoutAllErrorsIsDiscardedByItsErrorOnlyIfItHasOneStatement) {
  const auto as_earlier_release = [](const DeadLetter& letter) {
    Bytes payload(1, '\0');
    append_number(payload, static_cast<std::uint32_t>(letter.error.size()));
    payload += letter.error + letter.encoded;
    return *decode_dead_letter({1, 0, payload});
  };
  EXPECT_TRUE(is_discarded_by_its_error(as_earlier_release(letter_of(results_like(".x.")))));
  EXPECT_FALSE(is_discarded_by_its_error(as_earlier_release(letter_of(results_like(".xx")))));
}

TEST(DeadLetter, KeepsAWholeTransaction) {
  EXPECT_EQ(kept_of({"a", "b; c", "d"}, results_like(".x"), true), "[a][b; c][d]");
  EXPECT_EQ(kept_of({"a", "b"}, failed_whole("FOREIGN KEY"), true), "[a][b]");
}

TEST(DeadLetter, MarksWhatTheResultsDoNotProve) {
  EXPECT_EQ(kept_of({"a", "b; c"}, results_like(".x")), "[b; c]?");
  EXPECT_EQ(kept_of({"BEGIN", "a", "b", "END"}, results_like("..xx")), "[BEGIN][a][b][END]?");
  EXPECT_EQ(kept_of({"a; COMMIT", "b"}, results_like(".x"), true), "[a; COMMIT][b]?");
  EXPECT_EQ(kept_of({"a", "b"}, failed_whole("only the first error is kept")), "[a][b]?");
  EXPECT_EQ(kept_of({"a"}, failed_whole(command::kOutcomeNotKept), true), "[a]?");
}

TEST(DeadLetter, IdempotencyKeyDecidesWhetherTheRequestRan) {
  command::RequestResult result = failed_whole("error");
  result.key = command::RequestResult::Key::kReused;
  EXPECT_EQ(kept_of({"a", "b"}, result), "[a][b]");
  result.key = command::RequestResult::Key::kReplayed;
  EXPECT_EQ(kept_of({"a"}, result), "[a]?");
  EXPECT_FALSE(needs_dead_letter(failed_whole(command::kResultsNotKept)));
}

TEST(DeadLetter, MarksStatementsThatDependOnStoredOnes) {
  EXPECT_EQ(kept_of({"a", "LAST_INSERT_ROWID ()"}, results_like(".x")), "[LAST_INSERT_ROWID ()]!");
  EXPECT_EQ(kept_of({"a", "changes()"}, results_like("xx")), "[a][changes()]");
  EXPECT_EQ(kept_of({"a", "INTO changes(v)"}, results_like(".x")), "[INTO changes(v)]");
}

TEST(DeadLetter, MarksStatementsAfterASettingOrATemporaryObjectThatIsLeftOut) {
  EXPECT_EQ(kept_of({"PRAGMA foreign_keys=OFF", "a"}, results_like(".x")), "[a]!");
  EXPECT_EQ(kept_of({"a; CREATE TEMP TABLE t(v)", "b", "c"}, results_like("..x")), "[c]!");
  EXPECT_EQ(kept_of({"CREATE VIEW \"Temp\".v AS SELECT 1", "a"}, results_like(".x")), "[a]!");
  EXPECT_EQ(kept_of({"CREATE TABLE t(temp)", "a"}, results_like(".x")), "[a]");
  EXPECT_EQ(kept_of({"a", "PRAGMA foreign_keys=OFF"}, results_like("x.")), "[a]");
}

TEST(DeadLetter, RequestThatNeverRanKeepsTheKeyOfItsClient) {
  FailedRequest failed;
  command::RequestBuilder(failed.encoded, {}, "key").begin_statement("a");
  EXPECT_NE(make_dead_letter(failed).encoded, failed.encoded);
  failed.effect = command::Effect::kNotRun;
  EXPECT_EQ(make_dead_letter(failed).encoded, failed.encoded);
}

TEST(DeadLetter, ResentLetterThatFailsGetsANewKey) {
  FailedRequest first;
  command::RequestBuilder(first.encoded, {}).begin_statement("a");
  FailedRequest second;
  second.encoded = make_dead_letter(first).encoded;
  second.set_result(results_like("x"));
  EXPECT_NE(make_dead_letter(second).encoded, second.encoded);
}

TEST(DeadLetter, ClientMayRepeatOnlyARequestThatHasLeftNothing) {
  const auto repeats = [](std::string_view results, bool is_transaction, BytesView key = {},
                          BytesView sql = "b") {
    Bytes encoded;
    {
      command::RequestBuilder builder(encoded, {.transaction = is_transaction}, key);
      builder.begin_statement("a");
      builder.begin_statement(sql);
    }
    return is_repeatable(encoded, results_like(results));
  };
  EXPECT_TRUE(repeats("xx", false));
  EXPECT_TRUE(repeats(".x", true));
  EXPECT_FALSE(repeats(".x", false));
  EXPECT_FALSE(repeats("xx", false, "key"));
  EXPECT_FALSE(repeats("xx", false, {}, "b; c"));
  EXPECT_FALSE(repeats(".x", true, {}, "COMMIT; c"));
}

TEST(DeadLetter, OtherLimitsLeaveItTheSameRequestForItsKey) {
  DeadLetter letter;
  {
    command::RequestBuilder builder(letter.encoded, {.transaction = true}, "key");
    builder.set_user({"agent", "old"});
    for (const char* sql : {"a", "a", "", "b"}) builder.begin_statement(sql);
  }
  const auto before =
      dedup::fingerprint_of(command::RequestReader(command::first_request(letter.encoded)));
  replace_limits(letter, {.name = "", .limits = "new"});
  const command::RequestReader after(command::first_request(letter.encoded));
  EXPECT_EQ(after.user().limits, "new");
  EXPECT_EQ(after.key(), "key");
  EXPECT_EQ(dedup::fingerprint_of(after), before);
}

}  // namespace
}  // namespace rqlite::queue
