#include "firmware/management/console/shared_facts.h"

#include <algorithm>
#include <set>

namespace tripod::management {

std::string local_hostname(int number) {
  return number == 1 ? "tripod" : "tripod-" + std::to_string(number);
}

std::vector<std::string> local_names() {
  std::vector<std::string> names;
  for (int number = 1; number <= local_name_number_max; ++number)
    names.push_back(local_hostname(number) + ".local");
  return names;
}

void SharedFacts::merge(const protocol::ConsoleStatus& other, const std::string& kit_id) {
  name_number = std::clamp(std::max(name_number, other.name_number), 1, local_name_number_max);
  if (other.is_kit_saved && other.kit_id == kit_id) saved_kit_id = kit_id;
  std::set<std::string> ids(ended_sessions.begin(), ended_sessions.end());
  ids.insert(other.ended_sessions.begin(), other.ended_sessions.end());
  ids.erase("");
  while (ids.size() > shared_sessions_max) ids.erase(ids.begin());
  ended_sessions.assign(ids.begin(), ids.end());
}

}  // namespace tripod::management
