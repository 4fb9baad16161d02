#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace rqlite::sql {

// What the tokens of one statement say about it. For a statement with a syntax error, any result
// is possible.

// The main verb, which may follow common table expressions.
enum class Verb {
  kOther,
  kSelect,  // and VALUES
  kInsert,  // and REPLACE
  kUpdate,
  kDelete,
};
Verb verb_of(std::string_view statement);
// Whether each statement is a SELECT, or begins or ends a transaction.
bool only_selects(std::string_view sql);
// Whether each statement is a DELETE, a DROP or a SELECT, or begins or commits a transaction.
bool only_deletes(std::string_view sql);

// The numbers that SQLite gives to the parameters, from 1.
struct ParameterNumbers {
  std::size_t highest = 0;
  std::size_t last_anonymous = 0;  // of a `?` without a number; 0: there is none

  friend bool operator==(const ParameterNumbers&, const ParameterNumbers&) = default;
};
ParameterNumbers parameters_of(std::string_view statement);

// A hash of the first tokens of `sql`, in which all numbers and strings are alike.
std::size_t hash_without_literals(std::string_view sql, std::size_t tokens_max = SIZE_MAX);

// Whether a BEGIN is IMMEDIATE or EXCLUSIVE.
bool begins_immediately(std::string_view statement);

}  // namespace rqlite::sql
