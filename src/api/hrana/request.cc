#include "api/hrana/request.h"

#include <simdjson.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/base64.h"
#include "common/base/text.h"
#include "common/json/json.h"
#include "common/sql/control.h"

namespace rqlite::hrana {
namespace {

namespace ondemand = simdjson::ondemand;
using sqlite::ValueType;

constexpr int kConditionDepthMax = 100;

// In the order of their enumerators.
constexpr std::array<std::string_view, 8> kRequestTypes{"execute",        "batch",     "sequence",
                                                        "describe",       "store_sql", "close_sql",
                                                        "get_autocommit", "close"};
constexpr std::array<std::string_view, 5> kMessageTypes{
    "open_stream", "close_stream", "open_cursor", "fetch_cursor", "close_cursor"};
constexpr std::array<std::string_view, 6> kConditionKinds{"ok",  "error", "not",
                                                          "and", "or",    "is_autocommit"};
constexpr std::array<std::string_view, 5> kValueTypes{"null", "integer", "float", "text", "blob"};

// Thrown, like simdjson's errors, for JSON that is not a request. parse() catches both.
struct NotHrana {
  std::string why;
};

void require(bool holds, const char* otherwise) {
  if (!holds) throw NotHrana{otherwise};
}

// Calls `read` with the name and value of each field that is not null.
template <typename Read>
void for_each_field(ondemand::object object, const Read& read) {
  for (ondemand::field field : object) {
    const std::string_view name = field.unescaped_key();
    if (field.value().type().value() != ondemand::json_type::null) read(name, field.value());
  }
}

std::string read_string(ondemand::value value) { return std::string(value.get_string().value()); }

template <typename Enum, std::size_t kCount>
Enum type_named(std::string_view name, const std::array<std::string_view, kCount>& names) {
  const auto found = std::ranges::find(names, name);
  if (found == names.end())
    throw NotHrana{"unknown type \"" + std::string(name.substr(0, 40)) + "\""};
  return static_cast<Enum>(found - names.begin());
}

template <typename Enum, std::size_t kCount>
Enum read_type(ondemand::value value, const std::array<std::string_view, kCount>& names) {
  return type_named<Enum>(value.get_string().value(), names);
}

std::int64_t integer_in(const std::optional<std::string>& text) {
  const std::optional<std::int64_t> integer = text ? to_number<std::int64_t>(*text) : std::nullopt;
  require(integer.has_value(), "the value of an integer must be a string with 64 bits at most");
  return *integer;
}

void read_value(ondemand::object object, Argument& to) {
  std::optional<ValueType> type;
  std::optional<std::string> text;
  std::optional<double> number;
  std::optional<Bytes> blob;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name == "type") {
      type = read_type<ValueType>(value, kValueTypes);
    } else if (name == "base64") {
      blob = decode_base64_leniently(value.get_string().value());
    } else if (name == "value" && value.type().value() == ondemand::json_type::number) {
      number = value.get_double();
    } else if (name == "value") {
      text = read_string(value);
    }
  });
  require(type.has_value(), "a value has no type");
  to.type = *type;
  switch (*type) {
    case ValueType::kNull:
      break;
    case ValueType::kInteger:
      to.integer = integer_in(text);
      break;
    case ValueType::kReal:
      require(number.has_value(), "the value of a float must be a number");
      to.real = *number;
      break;
    case ValueType::kText:
      require(text.has_value(), "the value of a text must be a string");
      to.bytes = *std::move(text);
      break;
    case ValueType::kBlob:
      require(blob.has_value(), "a blob needs its bytes in base64");
      to.bytes = *std::move(blob);
      break;
  }
}

Argument read_named_argument(ondemand::object object) {
  Argument argument;
  bool has_value = false;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name == "name") argument.name = read_string(value);
    if (name == "value") read_value(value, argument);
    has_value |= name == "value";
  });
  require(!argument.name.empty() && has_value, "a named argument needs a name and a value");
  return argument;
}

void read_text_field(std::string_view name, ondemand::value value, Text& to) {
  if (name == "sql") to.sql = read_string(value);
  if (name == "sql_id") to.id = value.get_int64();
}

Statement read_statement(ondemand::object object) {
  Statement statement;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name == "args") {
      for (ondemand::object each : value.get_array())
        read_value(each, statement.arguments.emplace_back());
    } else if (name == "named_args") {
      for (ondemand::object each : value.get_array())
        statement.arguments.push_back(read_named_argument(each));
    } else if (name == "want_rows") {
      statement.wants_rows = value.get_bool();
    } else {
      read_text_field(name, value, statement.text);
    }
  });
  return statement;
}

// `steps` is the number of those before the condition's own.
Condition read_condition(ondemand::object object, std::size_t steps, int depth) {
  require(depth < kConditionDepthMax, "conditions are nested more than 100 levels deep");
  Condition condition{.step = UINT64_MAX};
  bool has_type = false;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name == "type") {
      condition.kind = read_type<Condition::Kind>(value, kConditionKinds);
      has_type = true;
    } else if (name == "step") {
      condition.step = value.get_uint64();
    } else if (name == "cond") {
      condition.operands.push_back(read_condition(value, steps, depth + 1));
    } else if (name == "conds") {
      for (ondemand::object each : value.get_array()) {
        condition.operands.push_back(read_condition(each, steps, depth + 1));
      }
    }
  });
  using enum Condition::Kind;
  require(has_type, "a condition has no type");
  require(condition.kind != kNot || condition.operands.size() == 1, "\"not\" needs one condition");
  require((condition.kind != kOk && condition.kind != kError) || condition.step < steps,
          "a condition must refer to an earlier step");
  return condition;
}

Step read_step(ondemand::object object, std::size_t steps) {
  Step step;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name == "stmt") step.statement = read_statement(value);
    if (name == "condition") step.condition = read_condition(value, steps, 0);
  });
  return step;
}

std::vector<Step> read_batch(ondemand::object object) {
  std::vector<Step> steps;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name != "steps") return;
    for (ondemand::object each : value.get_array()) steps.push_back(read_step(each, steps.size()));
  });
  return steps;
}

// Collects the fields of a request, in any order.
struct RequestFields {
  std::optional<Request::Type> type = std::nullopt;
  Text text = {};
  std::optional<Statement> statement = std::nullopt;
  std::optional<std::vector<Step>> batch = std::nullopt;

  void read(std::string_view name, ondemand::value value) {
    if (name == "type" && !type) {
      type = read_type<Request::Type>(value, kRequestTypes);
    } else if (name == "stmt") {
      statement = read_statement(value);
    } else if (name == "batch") {
      batch = read_batch(value);
    } else {
      read_text_field(name, value, text);
    }
  }

  Request finish() && {
    require(type.has_value(), "a request has no type");
    Request request{*type, std::move(text)};
    if (request.type == Request::Type::kExecute) {
      require(statement.has_value(), "\"stmt\" is missing");
      request.steps.push_back({*std::move(statement)});
    } else if (request.type == Request::Type::kBatch) {
      require(batch.has_value(), "\"batch\" is missing");
      request.steps = *std::move(batch);
    }
    return request;
  }
};

Request read_request(ondemand::object object) {
  RequestFields fields;
  for_each_field(object,
                 [&](std::string_view name, ondemand::value value) { fields.read(name, value); });
  return std::move(fields).finish();
}

Pipeline read_body(ondemand::object object, Form form) {
  const bool has_stream = form == Form::kPipeline || form == Form::kCursor;
  Pipeline pipeline;
  bool has_requests = false;
  RequestFields only{form == Form::kExecute ? Request::Type::kExecute : Request::Type::kBatch};
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name == "baton" && has_stream) {
      pipeline.baton = read_string(value);
    } else if (form != Form::kPipeline) {
      only.read(name, value);
    } else if (name == "requests") {
      for (ondemand::object each : value.get_array())
        pipeline.requests.push_back(read_request(each));
      has_requests = true;
    }
  });
  require(has_requests || form != Form::kPipeline, "\"requests\" is missing");
  if (form != Form::kPipeline) pipeline.requests.push_back(std::move(only).finish());
  if (!has_stream) pipeline.requests.push_back({Request::Type::kClose});
  return pipeline;
}

// A value of libSQL's first API.
Argument read_plain_value(ondemand::value value) {
  Argument argument;
  const ondemand::json_type type = value.type();
  if (type == ondemand::json_type::string) {
    argument = {.type = ValueType::kText, .bytes = read_string(value)};
  } else if (type == ondemand::json_type::number) {
    const bool is_integer = value.raw_json_token().find_first_of(".eE") == std::string_view::npos;
    argument.type = is_integer ? ValueType::kInteger : ValueType::kReal;
    if (is_integer) argument.integer = value.get_int64();
    if (!is_integer) argument.real = value.get_double();
  } else if (type != ondemand::json_type::null) {
    std::optional<Bytes> blob;
    for_each_field(value, [&blob](std::string_view name, ondemand::value field) {
      if (name == "base64") blob = decode_base64_leniently(field.get_string().value());
    });
    require(blob.has_value(), "a blob needs its bytes in base64");
    argument = {.type = ValueType::kBlob, .bytes = *std::move(blob)};
  }
  return argument;
}

void read_plain_arguments(ondemand::value values, std::vector<Argument>& to) {
  if (values.type().value() == ondemand::json_type::array) {
    for (ondemand::value each : values.get_array()) to.push_back(read_plain_value(each));
    return;
  }
  for (ondemand::field field : values.get_object()) {
    std::string name(field.unescaped_key().value());
    require(!name.empty(), "a named argument needs a name and a value");
    to.emplace_back(read_plain_value(field.value())).name = std::move(name);
  }
}

Statement read_plain_statement(ondemand::value query) {
  Statement statement;
  if (query.type().value() == ondemand::json_type::string) {
    statement.text.sql = read_string(query);
  } else {
    for_each_field(query, [&statement](std::string_view name, ondemand::value value) {
      if (name == "q") statement.text.sql = read_string(value);
      if (name == "params") read_plain_arguments(value, statement.arguments);
    });
  }
  require(statement.text.sql.has_value(), "\"q\" is missing");
  require(!sql::begins_or_ends_transaction(*statement.text.sql),
          "the statements are one transaction, and cannot begin or end one");
  return statement;
}

Pipeline read_statements_body(ondemand::object object) {
  std::vector<Step> steps{{{.text = {"BEGIN", std::nullopt}}}};
  const auto add = [&steps](Statement statement) {
    steps.push_back({std::move(statement), {Condition::Kind::kOk, steps.size() - 1}});
  };
  bool has_statements = false;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name != "statements") return;
    for (ondemand::value each : value.get_array()) add(read_plain_statement(each));
    has_statements = true;
  });
  require(has_statements, "\"statements\" is missing");
  add({.text = {"COMMIT", std::nullopt}});
  Pipeline pipeline;
  pipeline.requests.push_back({.type = Request::Type::kBatch, .steps = std::move(steps)});
  pipeline.requests.push_back({Request::Type::kClose});
  return pipeline;
}

void read_message_request(ondemand::object object, Message& to) {
  RequestFields fields{Request::Type::kBatch};
  std::string type;
  bool has_stream = false;
  bool has_cursor = false;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    has_stream |= name == "stream_id";
    has_cursor |= name == "cursor_id";
    if (name == "type") {
      type = read_string(value);
    } else if (name == "stream_id" || name == "cursor_id") {
      (name == "stream_id" ? to.stream_id : to.cursor_id) = value.get_int64();
    } else if (name == "max_count") {
      to.max_count = value.get_uint64();
    } else {
      fields.read(name, value);
    }
  });
  using enum Message::Type;
  to.type =
      static_cast<Message::Type>(std::ranges::find(kMessageTypes, type) - kMessageTypes.begin());
  if (to.type == kRequest) fields.type = type_named<Request::Type>(type, kRequestTypes);
  if (to.type == kRequest || to.type == kOpenCursor) to.request = std::move(fields).finish();
  require(type != "close", "a stream is closed with \"close_stream\"");
  const bool is_by_cursor = to.type == kFetchCursor || to.type == kCloseCursor;
  require(has_cursor || !(is_by_cursor || to.type == kOpenCursor), "\"cursor_id\" is missing");
  require(has_stream || is_by_cursor || type == "store_sql" || type == "close_sql",
          "\"stream_id\" is missing");
}

Message read_message(ondemand::object object) {
  Message message;
  std::string type;
  bool has_id = false;
  for_each_field(object, [&](std::string_view name, ondemand::value value) {
    if (name == "type") type = read_string(value);
    if (name == "jwt") message.token = read_string(value);
    if (name == "request_id") message.request_id = value.get_int64();
    if (name == "request") read_message_request(value, message);
    has_id |= name == "request_id";
  });
  if (type == "hello") return {.token = std::move(message.token)};
  require(type == "request", "a message must be \"hello\" or \"request\"");
  require(has_id && message.type != Message::Type::kHello,
          "\"request_id\" or \"request\" is missing");
  return message;
}

// Calls `read` with the object that `text` must be.
template <typename Value, typename Read>
Result<Value> parse_object(Bytes& text, const Read& read) {
  text.reserve(text.size() + simdjson::SIMDJSON_PADDING);
  ondemand::parser parser;
  try {
    ondemand::document document = parser.iterate(text.data(), text.size(), text.capacity());
    Value value = read(document.get_object());
    if (document.current_location().error() == simdjson::OUT_OF_BOUNDS) return value;
    return json_error(text, "text behind the end of the JSON value");
  } catch (const NotHrana& error) {
    return invalid("invalid request: " + error.why);
  } catch (const simdjson::simdjson_error& error) {
    if (error.error() == simdjson::INCORRECT_TYPE && check_json(text).ok()) {
      return invalid("invalid request: a field has a value of the wrong type");
    }
    return json_error(text, error.what());
  }
}

}  // namespace

std::string_view name_of(Request::Type type) {
  return kRequestTypes[static_cast<std::size_t>(type)];
}

std::string_view name_of(const Message& message) {
  if (message.type == Message::Type::kRequest) return name_of(message.request.type);
  return kMessageTypes[static_cast<std::size_t>(message.type)];
}

Result<Pipeline> parse(Bytes& body, Form form) {
  return parse_object<Pipeline>(body, [form](ondemand::object object) {
    return form == Form::kStatements ? read_statements_body(object) : read_body(object, form);
  });
}

Result<Message> parse_message(Bytes& text) { return parse_object<Message>(text, read_message); }

}  // namespace rqlite::hrana
