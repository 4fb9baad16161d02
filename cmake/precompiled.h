// The headers that many sources include. Each source must still include what it needs: the preset
// `debug` compiles without this file.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <simdjson.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstring>
#include <deque>
#include <filesystem>
#include <functional>
#include <future>
#include <list>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

// A change to any header in here compiles everything again, so only those that rarely change belong
// here. These include most of the ones that ten or more unity files use.
#include "common/base/duration.h"
#include "common/base/file_system.h"
#include "common/base/json_text.h"
#include "common/base/log.h"
#include "common/base/pause.h"
#include "common/base/text.h"
#include "common/net/client.h"
#include "common/net/message.h"
