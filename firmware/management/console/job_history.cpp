#include "firmware/management/console/job_history.h"

#include "platform/base/text.h"

namespace tripod::management {
namespace {

/// The end of a log says most about a failure, so its beginning goes first.
Result<Bytes> serialize_bounded(json::Value record) {
  const auto fits = [&] { return json::serialize(record).size() <= JobHistory::record_bytes_max; };
  for (const char* key : {"result", "plan", "warningRemedies"}) {
    if (!fits()) json::erase(record, {key});
  }
  for (const char* key : {"lines", "steps", "warnings", "arguments"}) {
    while (!fits() && !json::items_of(record, key).empty()) {
      json::Array& items = record.get_object()[key].get_array();
      items.erase(items.begin(), items.begin() + (std::ssize(items) + 3) / 4);
    }
  }
  if (!fits()) return fail(ErrorCode::too_large, "its record is too large");
  return json::serialize(record);
}

}  // namespace

Result<> JobHistory::add(json::Value record) {
  const std::string id(json::get_string(record, "id"));
  CHECK(!id.empty());
  const std::vector<std::uint64_t> old = TRY(numbers());
  const std::uint64_t newest = old.empty() ? 0 : old.front();
  if (json::get_string(read(newest), "id") == id) return {};
  const Bytes text = TRY(serialize_bounded(std::move(record)));
  for (std::size_t i = jobs_max - 1; i < old.size(); ++i)
    TRY(storage_.remove_file(path_of(old[i])));
  return write_private(storage_, path_of(newest + 1), text);
}

Result<json::Array> JobHistory::list() const {
  json::Array jobs;
  for (const std::uint64_t number : TRY(numbers())) {
    json::Value record = read(number);
    if (record.is_null()) continue;
    json::erase(record, {"lines"});
    json::erase(record, {"result"});
    jobs.push_back(std::move(record));
  }
  return jobs;
}

Result<json::Value> JobHistory::find(std::string_view id) const {
  for (const std::uint64_t number : TRY(numbers())) {
    json::Value record = read(number);
    if (!record.is_null() && json::get_string(record, "id") == id) return record;
  }
  return fail(ErrorCode::not_found, "the history no longer has that operation");
}

Result<std::vector<std::uint64_t>> JobHistory::numbers() const {
  std::vector<std::uint64_t> found;
  for (const std::string& name : TRY(os::empty_if_missing(storage_.list(folder_)))) {
    const auto number = to_number<std::uint64_t>(name.substr(0, name.find('.')));
    if (number && path_of(*number) == folder_ + "/" + name) found.push_back(*number);
  }
  std::ranges::sort(found, std::greater());
  return found;
}

std::string JobHistory::path_of(std::uint64_t number) const {
  return std::format("{}/{}.json", folder_, number);
}

json::Value JobHistory::read(std::uint64_t number) const {
  auto record = json::parse(storage_.read_file(path_of(number), record_bytes_max).value_or(""));
  if (!record || json::get_string(*record, "id").empty()) return nullptr;
  return std::move(*record);
}

}  // namespace tripod::management
