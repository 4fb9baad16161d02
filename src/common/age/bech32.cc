#include "common/age/bech32.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "common/base/text.h"

namespace rqlite::age {
namespace {

constexpr std::string_view kBech32Digits = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
constexpr std::size_t kChecksumDigits = 6;

// Regroups values of `from` bits into values of `to` bits. Zeros fill up the last one.
Bytes regrouped(BytesView values, unsigned from, unsigned to) {
  Bytes groups;
  std::uint32_t bits = 0;
  unsigned count = 0;
  for (const char value : values) {
    bits = bits << from | static_cast<unsigned char>(value);
    for (count += from; count >= to; count -= to) {
      groups += static_cast<char>(bits >> (count - to) & ((1u << to) - 1));
    }
    bits &= (1u << count) - 1;
  }
  if (count > 0) groups += static_cast<char>(bits << (to - count));
  return groups;
}

std::uint32_t bech32_checksum(std::string_view prefix, BytesView values) {
  constexpr std::array<std::uint32_t, 5> kGenerator = {0x3b6a57b2, 0x26508e6d, 0x1ea119fa,
                                                       0x3d4233dd, 0x2a1462b3};
  std::uint32_t sum = 1;
  const auto add = [&](int value) {
    const std::uint32_t top = sum >> 25;
    sum = (sum & 0x1ffffff) << 5 ^ static_cast<std::uint32_t>(value);
    for (std::size_t i = 0; i < kGenerator.size(); i++) {
      if ((top >> i & 1) != 0) sum ^= kGenerator[i];
    }
  };
  for (const char c : prefix) add(c >> 5);
  add(0);
  for (const char c : prefix) add(c & 31);
  for (const char value : values) add(value);
  for (std::size_t i = 0; i < kChecksumDigits; i++) add(0);
  return sum ^ 1;
}

}  // namespace

std::string encode_bech32(std::string_view prefix, BytesView data) {
  const Bytes values = regrouped(data, 8, 5);
  std::string text = std::string(prefix) + "1";
  for (const char value : values) text += kBech32Digits[static_cast<unsigned char>(value)];
  const std::uint32_t sum = bech32_checksum(prefix, values);
  for (std::size_t i = kChecksumDigits; i-- > 0;) text += kBech32Digits[sum >> 5 * i & 31];
  return text;
}

std::optional<Bytes> decode_bech32(std::string_view prefix, std::string_view text) {
  const std::string lower = to_lower(text);
  const bool is_upper = std::ranges::all_of(text, [](char c) { return to_upper(c) == c; });
  if (text != lower && !is_upper) return std::nullopt;
  Bytes values;
  for (std::size_t at = prefix.size() + 1; at + kChecksumDigits < lower.size(); at++) {
    const std::size_t value = kBech32Digits.find(lower[at]);
    if (value == std::string_view::npos) return std::nullopt;
    values += static_cast<char>(value);
  }
  Bytes data = regrouped(values, 5, 8);
  data.resize(values.size() * 5 / 8);
  // All data has one encoding, so this checks the prefix, the padding and the checksum.
  if (encode_bech32(prefix, data) != lower) return std::nullopt;
  return data;
}

}  // namespace rqlite::age
