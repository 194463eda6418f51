#include "firmware/appliance/disks/data.h"

#include <algorithm>
#include <format>

#include "firmware/appliance/boot/managed_card.h"
#include "firmware/appliance/disks/boot_disk.h"
#include "firmware/appliance/disks/data_disk_plan.h"
#include "firmware/appliance/disks/data_repair.h"
#include "firmware/appliance/disks/handover.h"
#include "firmware/management/console/console_state.h"
#include "platform/boards/disk/formatting.h"
#include "platform/boards/system/command.h"
#include "platform/boards/system/machine_state.h"
#include "platform/boards/system/mounts.h"
#include "platform/boards/update/slot_device.h"

namespace tripod::appliance {
namespace {

constexpr std::string_view data_label = "tripod-data";
constexpr std::string_view data_disk_label = "tripod-disk";
constexpr int data_partition = 4;
constexpr std::chrono::seconds data_partition_timeout{30};
constexpr std::chrono::seconds data_disk_timeout{60};
// A second disk with the board's labels gets time to appear; more, before a start without data.
constexpr std::chrono::seconds usual_start_uptime{6};
constexpr std::chrono::seconds first_start_delay{15};
constexpr const char* reset_file = "/boot/factory-reset";
constexpr const char* reset_text_file = "/boot/factory-reset.txt";   // Windows hides that ending
constexpr const char* uuid_file = "/var/lib/tripod/data-disk-uuid";  // on the card
// Left by a change that gave this card a new member and named a data disk.
constexpr const char* handover_file = "/var/lib/tripod/board/new-member";
constexpr const char* candidate_folder = "/data-disk";
constexpr const char* owner_file = "/data-disk/data-disk-owner";

Result<> check_labels_unique() {
  TRY(boards::find_labelled(boards::FileSystemKind::vfat, boot_label, {}));
  const auto data = boards::find_labelled(boards::FileSystemKind::ext4, data_label, {});
  if (!data && data.error() == ErrorCode::conflict) return std::unexpected(data.error());
  return {};
}

Result<> check_labels_for(std::chrono::milliseconds duration) {
  boards::poll_until(duration, [] { return !check_labels_unique(); });
  return check_labels_unique();
}

class DataMounter {
 public:
  DataMounter(Booted& booted, const boards::BlockDevice& boot, os::Storage& storage,
              const Logger& log)
      : booted_(booted), boot_(boot), storage_(storage), log_(log) {}

  Result<> run() {
    // Without a configuration it is unknown which disks a reset is about.
    reset_ =
        (booted_.config && (storage_.exists(reset_file) || storage_.exists(reset_text_file))) ||
        storage_.exists(erase_request_file);
    // It counts for this start only, so that it never meets a disk that it was not meant for.
    for (const char* file : {"/boot/format-data-disk", "/boot/format-data-disk.txt"}) {
      if (!booted_.config || !storage_.exists(file)) continue;
      TRY(remove_request(file));
      format_ = true;
    }
    if (auto card = mount_card(); !card) return wrap("data partition", card.error());
    if (auto disk = mount_disk(); !disk) return wrap("data disk", disk.error());
    // Last, so that after a power cut the reset is done again.
    for (const char* file : {reset_file, reset_text_file, erase_request_file}) {
      if (reset_ && storage_.exists(file)) TRY(remove_request(file));
    }
    booted_.data = DataState::writable;
    return {};
  }

 private:
  Result<> remove_request(const char* file) {
    return change_boot_partition([&] { return storage_.remove_file(file); });
  }

  Result<boards::BlockDevice> find_card() {
    auto labelled =
        boards::find_labelled(boards::FileSystemKind::ext4, data_label, data_partition_timeout);
    if (labelled || labelled.error() != ErrorCode::not_found || !reset_) return labelled;
    auto unreadable = boards::slot_device(boot_label, data_partition);
    return unreadable && !boards::probe(*unreadable) ? unreadable : labelled;
  }

  Result<bool> has_data() { return has_server_data(storage_, data_folder); }

  Result<> mount_card() {
    const boards::BlockDevice device = TRY(find_card());
    if (auto grown = boards::grow_partition(device); !grown) {
      log_.warn("data partition keeps its size", LogField("error", grown.error().to_string()));
    } else if (*grown) {
      log_.info("data partition grown to the end of the disk", LogField("disk", device.disk));
    }
    if (reset_) {
      TRY(check_labels_for(first_start_delay));
      if (storage_.exists(erase_request_file)) TRY(erase_recorded_disk(device));
      log_.warn("factory reset: everything on the data partition goes");
      TRY(boards::make_ext4(device.node(), data_label));
    }
    TRY(mount_as_data(device));
    // In doubt, it waits for the longer time.
    return check_labels_for(has_data().value_or(false) || reset_
                                ? usual_start_uptime - boards::uptime()
                                : first_start_delay);
  }

  /// A disk that is dead or absent does not prevent the reset of its card.
  Result<> erase_recorded_disk(const boards::BlockDevice& card) {
    if (!mount_ext4(card, data_folder)) return {};
    if (storage_.exists(uuid_file)) {
      const auto erased = find_recorded_disk().and_then(
          [](const auto& disk) { return boards::make_blank(disk.node()); });
      if (!erased)
        log_.warn("the data disk is not erased", LogField("why", erased.error().message));
    }
    return boards::unmount(data_folder);
  }

  Result<> mount_as_data(const boards::BlockDevice& device) {
    const Result<bool> repaired =
        mount_and_repair(device, !booted_.config || booted_.config->self_heal, storage_, log_);
    if (!repaired) {
      return fail(repaired.error().code,
                  repaired.error().message +
                      "; the server does not run. Another disk or a factory reset helps");
    }
    if (*repaired) booted_.repaired_disk = device.disk;
    if (auto filled = boards::grow_ext4(data_folder, device); !filled)
      log_.warn("file system keeps its size", LogField("error", filled.error().to_string()));
    return {};
  }

  Result<> mount_disk() {
    const std::string& path = booted_.settings.data_disk;
    if (!storage_.exists(uuid_file)) {
      if (path.empty() && booted_.config &&
          !management::Journal(storage_, layout_of(booted_)).is_open())
        std::ignore = storage_.remove_file(handover_file);
      if (path.empty()) return check_no_own_disk("");
      if (auto taken = take_disk(path); !taken) return wrap(path, taken.error());
    }
    // While the disk is missing, the card's copy would let an old password in.
    if (storage_.exists(management::ConsolePaths{data_folder}.credentials()))
      std::ignore = management::write_console_credentials(storage_, layout_of(booted_), nullptr);
    if (path.empty() && booted_.config) {
      return fail(ErrorCode::conflict,
                  "this board's data have moved to another disk, and tripod.ini names none. Set "
                  "[board] data-disk again; a factory reset starts without those data");
    }
    const boards::BlockDevice device = TRY(find_recorded_disk());
    if (auto named = boards::block_device_at(path); named && named->name != device.name)
      log_.warn(
          "[board] data-disk names another disk than the one with the data, which stays in use");
    TRY(boards::unmount(data_folder));
    log_.info("data disk", LogField("device", device.node()));
    return mount_as_data(device);
  }

  /// By its UUID: names such as /dev/sda may change between starts.
  Result<boards::BlockDevice> find_recorded_disk() {
    const Bytes uuid = TRY(boards::read_text(uuid_file));
    log_.info("waiting for the data disk", LogField("uuid", uuid));
    Result<std::vector<boards::BlockDevice>> listed;
    boards::poll_until(data_disk_timeout, [&] {
      listed = boards::devices_with([&](const boards::FileSystem& each) {
        return each.kind == boards::FileSystemKind::ext4 && each.uuid == uuid;
      });
      return listed && !listed->empty();
    });
    const std::vector<boards::BlockDevice> found = TRY(listed);
    if (found.size() == 1) return found.front();
    if (!found.empty()) {
      return fail(ErrorCode::conflict, std::format("{} and {} are copies of it; remove one of them",
                                                   found[0].name, found[1].name));
    }
    return fail(
        ErrorCode::not_found,
        std::format("the disk with this board's data has not appeared within {} s. Check its "
                    "cable and power; a factory reset starts without those data",
                    data_disk_timeout.count()));
  }

  /// The card's data count until the last step has recorded the disk.
  Result<> take_disk(const std::string& path) {
    log_.info("waiting for the data disk", LogField("path", path));
    boards::poll_until(data_disk_timeout,
                       [&] { return boards::block_device_at(path).has_value(); });
    const boards::BlockDevice device = TRY(boards::block_device_at(path));
    if (device.disk == boot_.disk)
      return fail(ErrorCode::invalid, "the board starts from this disk; leave data-disk out");
    TRY(check_no_own_disk(device.name));
    const DiskContent content = TRY(examine(device));
    if (content != DiskContent::blank && format_ && TRY(is_ambiguous(path, device))) {
      return fail(ErrorCode::conflict,
                  "this name may mean another disk at each start. To erase one, name it by "
                  "/dev/disk/by-id");
    }
    const bool hands_over = content == DiskContent::own && storage_.exists(handover_file);
    const auto step = plan_data_disk({.content = content,
                                      .card_has_data = !hands_over && TRY(has_data()),
                                      .format_requested = format_,
                                      .factory_reset = reset_});
    if (!step) {
      return fail(step.error().code,
                  std::format("{}. To erase the disk, put a file named format-data-disk on {}",
                              step.error().message, boot_label));
    }
    if (*step == DataDiskStep::format) TRY(format_disk(device));
    if (*step == DataDiskStep::adopt && hands_over) {
      TRY(mount_ext4(device, candidate_folder));
      TRY(hand_over_member(storage_, data_folder, candidate_folder));
      TRY(boards::unmount(candidate_folder));
    }
    const boards::FileSystem made = TRY(boards::probe(device));
    return storage_.replace_file(uuid_file, made.uuid, 0600);
  }

  /// A newly flashed card must not start empty beside the disk with its data.
  Result<> check_no_own_disk(std::string_view except) {
    if (!booted_.config || reset_ || TRY(has_data())) return {};
    for (const boards::BlockDevice& device : TRY(boards::devices_with(
             [](const boards::FileSystem& each) { return each.label == data_disk_label; }))) {
      if (device.name == except || examine(device) != DiskContent::own) continue;
      return fail(
          ErrorCode::conflict,
          device.node() + " has this board's data. Name it in [board] data-disk, or remove it");
    }
    return {};
  }

  /// The kernel names the disks of one kind in the order in which they appear.
  Result<bool> is_ambiguous(std::string_view path, const boards::BlockDevice& device) const {
    const std::vector<boards::BlockDevice> all = TRY(boards::block_devices("/sys"));
    return !path.starts_with("/dev/disk/") &&
           std::ranges::any_of(all, [&](const boards::BlockDevice& other) {
             return other.disk != device.disk && other.disk != boot_.disk &&
                    other.disk.starts_with(device.disk.substr(0, 2));
           });
  }

  Result<> format_disk(const boards::BlockDevice& device) {
    log_.warn("formatting the data disk and copying the card's data",
              LogField("device", device.node()));
    TRY(boards::make_ext4(device.node(), data_disk_label, data_folder));
    TRY(mount_ext4(device, candidate_folder));
    TRY(storage_.replace_file(owner_file, booted_.config->name, 0600));
    return boards::unmount(candidate_folder);
  }

  Result<DiskContent> examine(const boards::BlockDevice& device) {
    const auto found = boards::probe(device);
    if (!found)
      return TRY(boards::is_blank(device.node())) ? DiskContent::blank : DiskContent::foreign;
    if (found->label != data_disk_label || !mount_ext4(device, candidate_folder))
      return DiskContent::foreign;
    const auto disk_ca = boards::read_text(std::format("{}/pki/ca.crt", candidate_folder));
    auto card_ca = boards::read_text(booted_.card_folder + "/pki/ca.crt");
    if (!card_ca)
      card_ca = boards::read_text(std::format("{}/pki/ca.crt", data_folder));  // adopted

    const bool own = boards::read_text(owner_file).value_or("") == booted_.config->name &&
                     (!disk_ca || !card_ca || *disk_ca == *card_ca);
    TRY(boards::unmount(candidate_folder));
    return own ? DiskContent::own : DiskContent::foreign;
  }

  Booted& booted_;
  const boards::BlockDevice& boot_;
  os::Storage& storage_;
  const Logger& log_;
  bool reset_ = false;
  bool format_ = false;
};

}  // namespace

Result<bool> has_server_data(os::Storage& storage, const std::string& folder) {
  std::vector<std::string> names = TRY(storage.list(folder));
  for (const char* of_process_1 : {"board", "log", "lost+found", "pki"})
    std::erase(names, of_process_1);
  return !names.empty();
}

Result<> mount_data(Booted& booted, const boards::BlockDevice& boot, os::Storage& storage,
                    const Logger& log) {
  return DataMounter(booted, boot, storage, log).run();
}

}  // namespace tripod::appliance
