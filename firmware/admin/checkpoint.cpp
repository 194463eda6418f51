#include "firmware/admin/checkpoint.h"

#include "firmware/management/profile.h"

namespace tripod::operations {

Checkpoint::Checkpoint(os::World world, std::string file, std::string own_run)
    : world_(world),
      file_(std::move(file)),
      own_run_(std::move(own_run)),
      recalled_(management::read_record(world.storage, file_)),
      saved_(recalled_) {
  CHECK(!own_run_.empty());
}

json::Value Checkpoint::recall(std::string_view key) const {
  const json::Value* value = json::find(recalled_, key);
  return value == nullptr ? json::Value() : *value;
}

Result<> Checkpoint::save(std::string_view key, json::Value value) {
  if (!world_) return {};
  json::set(saved_, {key}, std::move(value));
  return management::write_private(world_->storage, file_, json::serialize(saved_));
}

Result<> Checkpoint::note_restart_of(std::string_view run) {
  return save("restart", json::Value(is_own_run(run) ? to_rfc3339(world_->clock.wall_now()) : ""));
}

bool Checkpoint::was_restart_planned() const {
  const auto time = parse_rfc3339(json::get_string(recalled_, "restart"));
  return time && std::chrono::abs(world_->clock.wall_now() - *time) < std::chrono::hours(1);
}

}  // namespace tripod::operations
