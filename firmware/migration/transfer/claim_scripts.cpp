#include "firmware/migration/transfer/claim_scripts.h"

#include <algorithm>
#include <format>

#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

// By the heartbeat, the client tells a command that works in silence from a dead connection.
constexpr std::string_view script_prelude = R"sh(export LC_ALL=C
unset TAR_OPTIONS
work=/scratch/$$
cd "$1" || exit 102
rm -rf $work && mkdir $work || exit
while sleep 5 2>/dev/null && [ -d /proc/$$ ]; do printf '\000' >&2; done >/dev/null &
heartbeat=$!
trap 'kill $heartbeat 2>/dev/null; rm -rf $work' EXIT
)sh";
static_assert(exit_unreadable == 102);

// A device is not listed if tar would take its name for that of other files. The archive's
// inspection then refuses it.
constexpr std::string_view script_exclusions = R"sh(
find . \( -type b -o -type c \) ! -path '*[[:cntrl:]]*' ! -path '* ' >$work/excluded 2>/dev/null
while read -r path; do printf 'the device %s is left out\n' "$path" >&2; done <$work/excluded
if [ -d lost+found ] && [ ! -h lost+found ] && [ -z "$(ls -A lost+found 2>/dev/null)" ]; then
  [ -r lost+found ] || echo 'lost+found cannot be read, and is left out' >&2
  echo ./lost+found >>$work/excluded
fi
)sh";

// The labels of security modules and the attributes of file systems belong to the node.
constexpr std::string_view gnu_tar_command =
    "tar --blocking-factor=128 --numeric-owner --xattrs --xattrs-include='user.*' "
    "--xattrs-include='security.*' --xattrs-include='trusted.*' "
    "--xattrs-include='system.posix_acl_*' --xattrs-exclude=security.selinux "
    "--xattrs-exclude='security.SMACK64*' --xattrs-exclude=security.ima "
    "--xattrs-exclude=security.evm --xattrs-exclude='trusted.SGI_ACL_*' "
    "--xattrs-exclude='trusted.tripod.*'";

// The same files must give the same bytes. Later sparse formats put tar's process id into names.
constexpr std::string_view gnu_tar_create_options =
    "--format=posix --sort=name --sparse --sparse-version=0.0 --warning=no-file-ignored --anchored "
    "--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime --no-wildcards";

constexpr std::string_view find_top_entries =
    R"(find . -mindepth 1 -maxdepth 1 ! \( -name lost+found -type d \))";

std::string_view checksum_program(const TransferTools& tools) {
  return tools.has_cksum ? "cksum" : "sha256sum";
}

/// Pipes the archive into `consumer`. Exits unless the archive is whole, and sets $status.
std::string pack_into(const TransferTools& tools, std::string_view consumer) {
  // busybox may lack exclusions, and has no exit code of its own for files that changed.
  const std::string tar = tools.has_gnu_tar
                              ? std::format("{}{} {} -X $work/excluded", script_exclusions,
                                            gnu_tar_command, gnu_tar_create_options)
                              : "tar";
  const std::string on_code_1 =
      tools.has_gnu_tar ? std::format("status={}", exit_files_changed) : "exit 1";
  return std::format(R"sh(
{{ {} -cf - .; echo $? >$work/status; }} | {} || exit
read -r status <$work/status || exit
case $status in 0) ;; 1) {} ;; *) exit $status ;; esac
)sh",
                     tar, consumer, on_code_1);
}

/// Prints the checksum of what `commands` write to $work/copy.
std::string with_checksum(const TransferTools& tools, std::string_view commands) {
  return std::format(R"sh({}mkfifo $work/copy || exit
{} <$work/copy >$work/sum &
checksum=$!
{}
wait $checksum && cat $work/sum >&2 || exit
)sh",
                     script_prelude, checksum_program(tools), commands);
}

}  // namespace

std::string tool_probe_script() {
  return std::format(R"sh({} || exit
has() {{ command -v $1 >/dev/null; }}
for tool in cat dd du find head ls mkdir mkfifo rm sleep sync tar tee; do
  has $tool || missing="$missing $tool"
done
if has cksum; then echo cksum; else has sha256sum || missing="$missing cksum"; fi
if {} {} -cf /dev/null -T /dev/null 2>/dev/null; then echo gnu-tar; fi
if [ -n "$missing" ]; then echo "its image lacks$missing" >&2; exit 1; fi
)sh",
                     transfer_keepalive_script, gnu_tar_command, gnu_tar_create_options);
}

Result<TransferTools> read_tool_probe(const ExecResult& probe) {
  if (probe.exit_code != 0)
    return explain(choose_other_image(), {ErrorCode::unsupported, std::string(trim(probe.errors))});
  const std::vector<std::string_view> found = split(probe.output, '\n');
  return TransferTools{.has_gnu_tar = std::ranges::contains(found, std::string_view("gnu-tar")),
                       .has_cksum = std::ranges::contains(found, std::string_view("cksum")),
                       .can_close_input = probe.can_close_input};
}

std::string checksum_line(const TransferTools& tools, const ArchiveSummary& bytes) {
  return tools.has_cksum ? std::format("{} {}", bytes.cksum, bytes.size_bytes)
                         : bytes.sha256 + "  -";
}

std::string measure_script() {
  // du fails if a running application deletes a file meanwhile, but it still prints the sum.
  return std::format(R"sh({}
find . -path ./lost+found -prune -o \( -type f -o -type d \) ! -readable -print 2>/dev/null |
  while read -r path; do [ -e "$path" ] && printf '%s\n' "$path"; done | head -n 3 >$work/denied
if [ -s $work/denied ]; then cat $work/denied >&2; exit {}; fi
used=$(du -sk .); [ -n "$used" ] && echo "$used" >&2)sh",
                     script_prelude, exit_unreadable);
}

std::string emptiness_script() {
  return std::format(R"sh({}names=$({}) || exit
if [ -z "$names" ]; then echo empty; else echo used; fi >&2)sh",
                     script_prelude, find_top_entries);
}

std::string erase_script() {
  return std::format("{}{} -exec rm -rf {{}} +", script_prelude, find_top_entries);
}

std::string checksum_script(const TransferTools& tools) {
  return std::format("{}{}exit $status", script_prelude,
                     pack_into(tools, std::format("{} >&2", checksum_program(tools))));
}

std::string download_script(const TransferTools& tools, const ArchiveSummary& prefix) {
  CHECK(prefix.size_bytes % resume_block_bytes == 0);
  std::string consumer = "tee $work/copy";
  if (prefix.size_bytes > 0) {
    consumer +=
        std::format(R"sh( | {{
  [ "$(dd bs={} count={} iflag=fullblock 2>/dev/null | {})" = '{}' ] || exit {}
  cat
}})sh",
                    resume_block_bytes, prefix.size_bytes / resume_block_bytes,
                    checksum_program(tools), checksum_line(tools, prefix), exit_prefix_differs);
  }
  return with_checksum(tools, pack_into(tools, consumer)) +
         "kill $heartbeat; read -r received; exit $status";
}

std::string upload_script(const TransferTools& tools, std::uint64_t size_bytes) {
  const std::string limit = tools.can_close_input ? "" : std::format("head -c {} | ", size_bytes);
  const std::string tar = tools.has_gnu_tar
                              ? std::format("{} --warning=no-timestamp", gnu_tar_command)
                              : "tar --numeric-owner";
  // tar may leave the padding at the end unread.
  return with_checksum(tools, std::format(R"sh(
{}tee $work/copy | {{ {} -xpf - && cat >/dev/null; }} || exit
if sync -f $work 2>/dev/null; then sync -f .; else sync; fi || exit)sh",
                                          limit, tar));
}

}  // namespace tripod::operations
