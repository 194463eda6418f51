#include "firmware/etcd/server/origin/repair_marks.h"

#include <array>
#include <utility>

#include "platform/base/encoding/utf8.h"

namespace tripod::etcd {

std::string RepairMarks::path_of(RepairMark mark) const {
  constexpr std::array names = {"check-state", "replace-state", "install-log",
                                "rejoin",      "regain-vote",   "confirm-copy"};
  return data_dir_ + "/repair." + names.at(std::to_underlying(mark));
}

std::string RepairMarks::reason(RepairMark mark) const {
  const Bytes text = storage_.read_file(path_of(mark), 4096).value_or("");
  return text.empty() ? "the data in " + data_dir_ + " are damaged" : to_utf8(text);
}

Result<> RepairMarks::set(RepairMark mark, std::string_view reason) {
  if (has(mark) || storage_.replace_file(path_of(mark), reason, 0600)) return {};
  return storage_.replace_file(path_of(mark), "", 0600);  // this fits on a full disk
}

Result<> RepairMarks::clear(RepairMark mark) {
  if (!has(mark)) return {};
  const std::string cleared = data_dir_ + "/repair.done";
  TRY(storage_.rename_file(path_of(mark), cleared));  // unlike a removal, this is synced
  return storage_.remove_file(cleared);
}

}  // namespace tripod::etcd
