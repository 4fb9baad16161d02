#include "storage/command/command.h"

#include <gtest/gtest.h>

#include <functional>
#include <limits>

namespace rqlite::command {
namespace {

Bytes batch_with(BytesView sql) {
  Bytes batch;
  RequestBuilder(batch, {}).begin_statement(sql);
  return batch;
}

TEST(CommandTest, CarriesItsHeaderBesideTheRequests) {
  const Bytes encoded = encode_command(batch_with("a") + batch_with("b"),
                                       {.unix_milliseconds = -5, .seed = UINT64_MAX});
  const std::optional<Command> command = decode_command(encoded);
  ASSERT_TRUE(command.has_value());
  EXPECT_EQ(command->header.unix_milliseconds, -5);
  EXPECT_EQ(command->header.seed, std::numeric_limits<std::uint64_t>::max());
  ASSERT_EQ(command->requests.size(), 2u);
  RequestReader second(command->requests[1]);
  ASSERT_TRUE(second.next());
  EXPECT_EQ(second.sql(), "b");
}

TEST(CommandTest, CarriesThePlaceInItsQueuesStream) {
  const Bytes encoded =
      encode_command(batch_with("a"), {1, 2}, StreamPlace{.member = 11, .epoch = 7, .first = 9});
  const std::optional<Command> command = decode_command(encoded);
  ASSERT_TRUE(command && command->place);
  EXPECT_EQ(command->place->epoch, 7u);
  EXPECT_EQ(command->place->first, 9u);
  EXPECT_EQ(command->place->member, 11u);
  EXPECT_FALSE(decode_command(encode_command(batch_with("a"), {1, 2}))->place);
}

// The task of the command, or null if that is another one.
template <typename Kind>
const Kind* task_of(const std::optional<Command>& command) {
  return command ? std::get_if<Kind>(&command->task) : nullptr;
}

constexpr Origin kOrigin = {
    .member = 0xfedcba9876543210, .epoch = 7, .number = 9, .answered_below = 8};

// Decodes the command for `batch` with `origin` packed as given, valid or not.
std::optional<Command> decode_with_origin(Bytes batch, const std::vector<std::uint64_t>& origin) {
  Bytes encoded = encode_command(std::move(batch), {1, 2});
  protozero::pbf_writer(encoded).add_packed_fixed64(8, origin.begin(), origin.end());
  const std::optional<Command> command = decode_command(encoded);
  // The views point into `encoded`, which is destroyed here.
  if (!command) return std::nullopt;
  return Command{.header = {}, .task = {}, .place = {}, .origin = command->origin, .requests = {}};
}

TEST(CommandTest, CarriesWhoForwardedIt) {
  const Bytes encoded = encode_command(batch_with("a"), {1, 2}, kOrigin);
  const std::optional<Command> command = decode_command(encoded);
  ASSERT_TRUE(command && command->origin);
  EXPECT_EQ(*command->origin, kOrigin);
  EXPECT_EQ(command->header.seed, 2u);
  EXPECT_EQ(command->requests.size(), 1u);
  EXPECT_FALSE(decode_command(encode_command(batch_with("a"), {1, 2}))->origin);
}

TEST(CommandTest, CarriesAPieceOfAFile) {
  const Bytes encoded = encode_command(Piece{8, 1 << 20, "content"}, {1, 2});
  const std::optional<Command> command = decode_command(encoded);
  const auto* piece = task_of<Piece>(command);
  ASSERT_NE(piece, nullptr);
  EXPECT_EQ(piece->file, 8U);
  EXPECT_EQ(piece->offset, 1U << 20);
  EXPECT_EQ(piece->bytes, "content");
  EXPECT_TRUE(command->requests.empty());

  const Bytes empty = encode_command(Piece{8, 0, {}}, {1, 2});
  const std::optional<Command> last = decode_command(empty);
  ASSERT_NE(task_of<Piece>(last), nullptr);
  EXPECT_TRUE(task_of<Piece>(last)->bytes.empty());
}

TEST(CommandTest, PieceWithRequestOrReplacementIsRejected) {
  const Bytes piece = encode_command(Piece{8, 0, "content"}, {1, 2});
  EXPECT_FALSE(decode_command(batch_with("a") + piece));
  EXPECT_FALSE(decode_command(piece + encode_command(Replacement{8, 7}, {1, 2})));
  EXPECT_FALSE(decode_command(encode_command(batch_with("a") + piece, {1, 2}, kOrigin)));
}

TEST(CommandTest, OnlyAReplacementIsAnAwaitedBackup) {
  const std::optional<Command> other = decode_command(encode_command(Replacement{8, 7}, {1, 2}));
  ASSERT_NE(task_of<Replacement>(other), nullptr);
  EXPECT_FALSE(task_of<Replacement>(other)->is_awaited);
  const Bytes awaited = encode_command(Replacement{8, 7, true}, {1, 2});
  const std::optional<Command> command = decode_command(awaited);
  ASSERT_NE(task_of<Replacement>(command), nullptr);
  EXPECT_TRUE(task_of<Replacement>(command)->is_awaited);
  const BytesView field = BytesView(awaited).substr(awaited.size() - 3);
  EXPECT_FALSE(decode_command(encode_command(batch_with("a"), {1, 2}) + Bytes(field)));
}

TEST(CommandTest, AnAwaitedBackupHasItsKeysFromLevelNineOn) {
  const Replacement backup{.file = 8, .bytes = 7, .is_awaited = true, .keys = "keys"};
  const Bytes encoded = encode_command(backup, {.level = kNinthLevel});
  const std::optional<Command> command = decode_command(encoded);
  ASSERT_NE(task_of<Replacement>(command), nullptr);
  EXPECT_EQ(task_of<Replacement>(command)->keys, "keys");
  EXPECT_EQ(encode_command(backup, {.level = kEighthLevel}),
            encode_command(Replacement{8, 7, true}, {.level = kEighthLevel}));
}

TEST(CommandTest, AnOriginHasFourNumbers) {
  const std::optional<Command> command = decode_with_origin(batch_with("a"), {1, 2, 3, 4});
  ASSERT_TRUE(command && command->origin);
  EXPECT_EQ(*command->origin, (Origin{1, 2, 3, 4}));
  EXPECT_FALSE(decode_with_origin(batch_with("a"), {1}));
  EXPECT_FALSE(decode_with_origin(batch_with("a"), {1, 2, 3}));
  EXPECT_FALSE(decode_with_origin(batch_with("a"), {1, 2, 3, 4, 5}));
  for (std::size_t size = 0; size < 40; size++) {
    Bytes encoded = encode_command(batch_with("a"), {1, 2});
    protozero::pbf_writer(encoded).add_bytes(8, Bytes(size, '\1'));
    EXPECT_EQ(decode_command(encoded).has_value(), size == 32) << size;
  }
}

TEST(CommandTest, OriginNeedsExactlyOneRequest) {
  EXPECT_FALSE(decode_with_origin(Bytes(), {1, 2, 3, 4}));
  EXPECT_FALSE(decode_with_origin(batch_with("a") + batch_with("b"), {1, 2, 3, 4}));
  EXPECT_FALSE(decode_with_origin(encode_command(batch_with("a"), {1, 2}, kOrigin), {1, 2, 3, 4}));
  const StreamPlace place{.member = 11, .epoch = 7, .first = 9};
  EXPECT_FALSE(decode_with_origin(encode_command(batch_with("a"), {1, 2}, place), {1, 2, 3, 4}));
  EXPECT_FALSE(decode_with_origin(batch_with("a") + encode_command(Replacement{1, 2}, {1, 2}),
                                  {1, 2, 3, 4}));
}

TEST(CommandTest, MayBeWithoutRequests) {
  const std::optional<Command> command = decode_command(encode_command(Bytes(), {1, 2}));
  ASSERT_TRUE(command.has_value());
  EXPECT_TRUE(command->requests.empty());
  EXPECT_EQ(command->header.seed, 2u);
}

TEST(CommandTest, NoBytesAreACommandThatDoesNothing) {
  const std::optional<Command> command = decode_command("");
  ASSERT_TRUE(command.has_value());
  EXPECT_TRUE(command->requests.empty());
  EXPECT_EQ(command->header.seed, 0u);
}

TEST(CommandTest, CommandWithUnknownFieldIsRefused) {
  const Bytes known = encode_command(batch_with("a"), {1, 2});
  ASSERT_TRUE(decode_command(known));
  Bytes encoded = known;
  protozero::pbf_writer(encoded).add_string(99, "only where paid");
  EXPECT_FALSE(decode_command(encoded));
  encoded = known;
  protozero::pbf_writer(encoded).add_string(1, "the time in another form");
  EXPECT_FALSE(decode_command(encoded));
}

TEST(CommandTest, CarriesTheLevelFromTheSecondOn) {
  EXPECT_EQ(encode_command(batch_with("a"), {1, 2, 1}), encode_command(batch_with("a"), {1, 2}));
  EXPECT_EQ(decode_command(encode_command(batch_with("a"), {1, 2, 5}))->header.level, 5u);
  const std::optional<Command> command =
      decode_command(encode_command(LevelRaise{3, "v12"}, {1, 2}));
  const auto* raise = task_of<LevelRaise>(command);
  ASSERT_NE(raise, nullptr);
  EXPECT_EQ(raise->level, 3u);
  EXPECT_EQ(raise->release, "v12");
}

TEST(CommandTest, CarriesAStepOfAScrubAlone) {
  const Bytes encoded = encode_command(ScrubStep{"from here", 1 << 20}, {1, 2});
  const std::optional<Command> command = decode_command(encoded);
  const auto* scrub = task_of<ScrubStep>(command);
  ASSERT_NE(scrub, nullptr);
  EXPECT_EQ(scrub->from, "from here");
  EXPECT_EQ(scrub->bytes_max, 1U << 20);
  const std::optional<Command> first = decode_command(encode_command(ScrubStep{{}, 7}, {1, 2}));
  ASSERT_NE(task_of<ScrubStep>(first), nullptr);
  EXPECT_FALSE(decode_command(encode_command(batch_with("a"), {1, 2}))->has_task());
  EXPECT_FALSE(decode_command(batch_with("a") + encoded));
  EXPECT_FALSE(decode_command(encoded + encode_command(LevelRaise{3, "v12"}, {1, 2})));
}

// Cases: a flag, a field before the statements, one after them, and one in a statement.
TEST(CommandTest, RequestWithUnknownFieldIsRefused) {
  const auto is_read = [](const std::function<void(protozero::pbf_writer&)>& add, bool in_front) {
    Bytes request;
    protozero::pbf_writer writer(request);
    if (in_front) add(writer);
    {
      protozero::pbf_writer(writer, 2).add_string(1, "DELETE FROM orders");
    }
    if (!in_front) add(writer);
    RequestReader reader(request);
    while (reader.next()) continue;
    return reader.ok();
  };
  EXPECT_TRUE(is_read([](auto& to) { to.add_uint32(1, 16383); }, true));
  EXPECT_FALSE(is_read([](auto& to) { to.add_uint32(1, 16384); }, true));
  EXPECT_FALSE(is_read([](auto& to) { to.add_string(9, "new"); }, true));
  EXPECT_FALSE(is_read([](auto& to) { to.add_string(9, "new"); }, false));
  EXPECT_FALSE(is_read([](auto& to) { protozero::pbf_writer(to, 2).add_string(9, "new"); }, false));
  EXPECT_FALSE(is_read([](auto& to) { to.add_uint32(99, 1); }, true));
  EXPECT_FALSE(is_read([](auto& to) { to.add_bool(9, true); }, false));
  EXPECT_FALSE(is_read([](auto& to) { protozero::pbf_writer(to, 2).add_uint32(9, 4); }, false));
}

TEST(CommandTest, TruncatedCommandIsRefused) {
  const Bytes encoded = encode_command(batch_with("INSERT INTO t VALUES(1)"), {1, 2});
  const std::size_t request = batch_with("INSERT INTO t VALUES(1)").size();
  for (std::size_t size = 1; size < encoded.size(); size++) {
    const std::optional<Command> command = decode_command(BytesView(encoded).substr(0, size));
    // Cut between two fields, it is a valid shorter command; checksums detect that.
    EXPECT_EQ(command.has_value(), size == request || size == request + 2) << size;
  }
}

}  // namespace
}  // namespace rqlite::command
