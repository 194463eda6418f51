#include "platform/boards/replication/jobs.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "platform/base/text.h"
#include "platform/boards/containers/volume_processes.h"
#include "platform/boards/replication/copy_file.h"
#include "platform/boards/replication/drbd.h"
#include "platform/boards/replication/file_system.h"
#include "platform/boards/replication/mapper.h"
#include "platform/boards/system/files.h"

namespace tripod::boards::replication {
namespace {

using Job = os::ReplicaJob;
using Verb = Job::Verb;

// The arguments: the server's pid, the two roots, the verb, and these.
constexpr std::size_t leading_arguments = 4;
constexpr std::int64_t Job::* number_fields[] = {&Job::copy,
                                                 &Job::minor,
                                                 &Job::session,
                                                 &Job::bytes,
                                                 &Job::generation,
                                                 &Job::port,
                                                 &Job::resync_mib_per_second};
constexpr std::string Job::* text_fields[] = {&Job::volume, &Job::own_ip, &Job::peer_ip,
                                              &Job::secret, &Job::source};

Result<> perform(const Layout& layout, const Job& job) {
  switch (job.verb) {
    case Verb::probe: return probe(layout);
    case Verb::create_zeroed:
    case Verb::create_blank: return create_copy(layout, job);
    case Verb::commit: return commit_staged(layout, job.copy);
    case Verb::reserve: return reserve(layout, layout.file(job.copy), job.bytes);
    case Verb::prune: return prune(layout, job.copy);
    case Verb::set_aside: return set_aside(layout);
    case Verb::attach: return attach(layout, job);
    case Verb::promote: return promote(layout, job);
    case Verb::connect: return connect(layout, job);
    case Verb::extend:
      TRY(reserve(layout, layout.file(job.copy), job.bytes));
      return extend_mapping(layout, job.bytes);
    case Verb::resize: return resize(layout);
    case Verb::stop: return stop(layout);
    case Verb::take_snapshot: return take_snapshot(layout);
    case Verb::end_transfer: remove_staged(layout); return drop_snapshot(layout);
    case Verb::format: return format_file_system(layout, job.source);
    case Verb::mount: return mount_file_system(layout);
    case Verb::unmount: return unmount_file_system(layout);
    case Verb::grow_file_system: return grow_file_system(layout);
  }
  return fail(ErrorCode::invalid, "unknown job");
}

Result<> parse_and_perform(std::span<const std::string> arguments) {
  if (arguments.size() != leading_arguments + std::size(number_fields) + std::size(text_fields) ||
      arguments[0] != std::to_string(::getppid()))
    return fail(ErrorCode::invalid, "this command is only for tripod's own use\n");
  Job job{.verb = static_cast<Verb>(to_number<std::uint8_t>(arguments[3]).value_or(0))};
  std::size_t next = leading_arguments;
  for (const auto member : number_fields)
    job.*member = to_number<std::int64_t>(arguments[next++]).value_or(0);
  for (const auto member : text_fields) job.*member = arguments[next++];
  const Layout layout{arguments[1], arguments[2], job.volume};
  if (job.volume.empty()) return probe(layout);
  // Tools inherit the lock. So one that has outlived its job and server ends before the next job.
  TRY(make_folders(layout.run_path(""), 0700));
  const auto lock = TRY(open_file(
      layout.run_path(job.verb >= Verb::format ? "file-system-lock" : "lock"), O_RDONLY | O_CREAT));
  if (::flock(lock.get(), LOCK_EX) != 0 || ::fcntl(lock.get(), F_SETFD, 0) != 0)
    return os_failure("locking " + job.volume);
  return perform(layout, job);
}

}  // namespace

std::vector<std::string> to_arguments(const Layout& layout, const Job& job) {
  std::vector<std::string> arguments{std::to_string(::getpid()), layout.disk_root, layout.run_root,
                                     std::to_string(std::to_underlying(job.verb))};
  for (const auto member : number_fields) arguments.push_back(std::to_string(job.*member));
  for (const auto member : text_fields) arguments.push_back(job.*member);
  return arguments;
}

int run_job(std::span<const std::string> arguments) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // the next server decides anew
  return report_job(parse_and_perform(arguments).transform([] { return std::string(); }));
}

Result<> stop_all(const std::string& run_folder) {
  const std::string root = run_folder + "/replicated";
  Result<> outcome;
  for (const std::string& volume : names_in(root))
    if (Result<> stopped = stop({"", root, volume}); !stopped) outcome = std::move(stopped);
  return outcome;
}

}  // namespace tripod::boards::replication
