#include "api/monitoring/samples.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/date_time.h"
#include "common/base/json_text.h"
#include "common/base/text.h"
#include "common/json/dates.h"
#include "common/json/json.h"

namespace rqlite::monitoring {
namespace {

WallTime time_of(const std::shared_ptr<const Sample>& sample) { return sample->time; }

std::optional<Sample> read_line(BytesView line) {
  const std::optional<WallTime> time = parse_date_time(take_until(line, '\t'));
  if (!time) return std::nullopt;
  Sample sample{*time, {}};
  while (!line.empty()) {
    const BytesView name = take_until(line, '\t');
    const BytesView values = take_until(line, '\t');
    if (!check_json(values).ok()) return std::nullopt;
    sample.sections.emplace(name, values);
  }
  return sample;
}

}  // namespace

Bytes to_json(const Samples& samples, std::span<const std::string_view> sections) {
  Bytes json = "[";
  for (const auto& sample : samples) {
    if (json.back() != '[') json += ',';
    json.append(R"({"timestamp":")").append(json::date_of_time(sample->time));
    json += R"(","values":{)";
    for (const auto& [name, values] : sample->sections) {
      if (!sections.empty() && std::ranges::find(sections, name) == sections.end()) continue;
      if (json.back() != '{') json += ',';
      append_json_string(json, name);
      json.append(":").append(values);
    }
    json += "}}";
  }
  return json += ']';
}

void SampleWindow::add(Sample sample) {
  sample.time = std::chrono::floor<std::chrono::milliseconds>(sample.time);
  MutexLock lock(mutex_);
  std::erase_if(samples_, [&](const auto& each) {
    return each->time >= sample.time || each->time < sample.time - kKept;
  });
  samples_.push_back(std::make_shared<const Sample>(std::move(sample)));
}

Samples SampleWindow::since(WallTime time) const {
  MutexLock lock(mutex_);
  return {std::ranges::upper_bound(samples_, time, {}, time_of), samples_.end()};
}

Samples SampleWindow::at(WallTime time) const {
  MutexLock lock(mutex_);
  const auto later = std::ranges::upper_bound(samples_, time, {}, time_of);
  return later == samples_.begin() ? Samples() : Samples{*std::prev(later)};
}

Bytes SampleWindow::save(std::string_view node_id) const {
  Bytes text = json_string(node_id) + '\n';
  for (const auto& sample : since()) {
    text += json::date_of_time(sample->time);
    for (const auto& [name, values] : sample->sections) {
      text.append("\t").append(name).append("\t").append(values);
    }
    text += '\n';
  }
  return text;
}

void SampleWindow::restore(BytesView text, std::string_view node_id) {
  if (take_until(text, '\n') != json_string(node_id)) return;
  while (std::optional<Sample> sample = read_line(take_until(text, '\n'))) add(*std::move(sample));
}

}  // namespace rqlite::monitoring
