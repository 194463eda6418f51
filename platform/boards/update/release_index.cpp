#include "platform/boards/update/release_index.h"

#include <algorithm>
#include <format>
#include <span>

#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"

namespace tripod::boards {
namespace {

constexpr std::string_view index_magic = "tripod-release ";
constexpr std::string_view index_signature_prefix = "signature ";
constexpr std::size_t index_signatures_max = 8;
constexpr std::int64_t index_seconds_max = 7'000'000'000;  // WallTime holds that many

std::unexpected<Error> malformed_index(std::string_view field) {
  return fail(ErrorCode::corrupt, std::format("its line `{}` is missing or wrong", field));
}

/// The lines before the first signature.
Result<BytesView> trusted_part_of(BytesView text, const SignatureCheck& is_trusted) {
  const std::size_t end = text.find(std::format("\n{}", index_signature_prefix));
  if (end == BytesView::npos) return fail(ErrorCode::denied, "it is not signed");
  const BytesView message = text.substr(0, end + 1);
  const auto lines = split(trim(text.substr(end + 1)), '\n');
  const auto is_signature = [](BytesView line) { return line.starts_with(index_signature_prefix); };
  if (lines.size() > index_signatures_max || !std::ranges::all_of(lines, is_signature))
    return fail(ErrorCode::denied, "it has been altered: text follows its signatures");
  for (const BytesView line : lines) {
    const auto signature = from_base64(line.substr(index_signature_prefix.size()));
    if (signature && is_trusted(message, *signature)) return message;
  }
  return fail(ErrorCode::denied, "it has been altered, or is not signed by the release key");
}

/// `words`: KIND BYTES SHA256
Result<> add_indexed_image(std::span<const std::string_view> words, IndexedRelease& release) {
  const auto consists_of = [](std::string_view text, std::string_view characters) {
    return !text.empty() && text.find_first_not_of(characters) == std::string_view::npos;
  };
  if (words.size() != 3) return malformed_index("image");
  const IndexedRelease::Image image{to_number<std::uint64_t>(words[1]).value_or(0),
                                    std::string(words[2])};
  if (!consists_of(words[0], "abcdefghijklmnopqrstuvwxyz0123456789-") || image.bytes == 0 ||
      image.bytes > update_image_bytes_max || image.sha256.size() != 64 ||
      !consists_of(image.sha256, "0123456789abcdef") ||
      !release.images.emplace(words[0], image).second)
    return malformed_index("image");
  return {};
}

/// `words`: VERSION BUILD URL
Result<> add_earlier_release(std::span<const std::string_view> words, ReleaseIndex& index) {
  if (words.size() != 3) return malformed_index("earlier");
  const std::int64_t build = to_number<std::int64_t>(words[1]).value_or(0);
  if (!version_of(words[0]) || build <= 0 || build > index_seconds_max ||
      !(words[2].starts_with("https://") || words[2].starts_with("http://")) ||
      std::ranges::contains(index.earlier, words[0], &IndexedRelease::version))
    return malformed_index("earlier");
  index.earlier.push_back({std::string(words[0]), build, {}, std::string(words[2])});
  return {};
}

/// `words`: VERSION KIND BYTES SHA256
Result<> add_earlier_image(std::span<const std::string_view> words, ReleaseIndex& index) {
  if (words.empty() || index.earlier.empty() || index.earlier.back().version != words[0] ||
      !add_indexed_image(words.subspan(1), index.earlier.back()))
    return malformed_index("earlier-image");
  return {};
}

}  // namespace

Result<ReleaseIndex> read_release_index(BytesView text, const SignatureCheck& is_trusted) {
  if (!text.starts_with(index_magic) || text.size() > release_index_bytes_max)
    return fail(ErrorCode::invalid, "it is not the index of a release");
  ReleaseIndex index;
  std::map<std::string_view, std::string_view> fields;  // empty if a line is repeated
  for (const BytesView line : split(TRY(trusted_part_of(text, is_trusted)), '\n')) {
    const auto words = split(line, ' ');
    if (line.starts_with(index_magic) && line.substr(index_magic.size()) != "1")
      return fail(ErrorCode::unsupported, "it has a newer format than this release knows");
    if (line.starts_with("image ")) TRY(add_indexed_image(std::span(words).subspan(1), index));
    if (line.starts_with("earlier ")) TRY(add_earlier_release(std::span(words).subspan(1), index));
    if (line.starts_with("earlier-image "))
      TRY(add_earlier_image(std::span(words).subspan(1), index));
    if (words.size() == 2 && !fields.emplace(words[0], words[1]).second) fields[words[0]] = "";
  }
  const auto number = [&](std::string_view name) -> Result<std::int64_t> {
    const std::int64_t value = to_number<std::int64_t>(fields[name]).value_or(0);
    if (value <= 0 || value > index_seconds_max) return malformed_index(name);
    return value;
  };
  index.sequence = TRY(number("sequence"));
  index.expires = WallTime(std::chrono::seconds(TRY(number("expires"))));
  index.build = TRY(number("build"));
  index.version = fields["version"];
  if (!version_of(index.version)) return malformed_index("version");
  return index;
}

Result<> check_index_is_current(const ReleaseIndex& index, std::int64_t seen_sequence,
                                WallTime now) {
  if (index.sequence < seen_sequence) {
    return fail(ErrorCode::conflict, std::format("it is older than one that the channel has served "
                                                 "before: its sequence number is {}, after {}",
                                                 index.sequence, seen_sequence));
  }
  if (now < index.expires) return {};
  return fail(ErrorCode::conflict, std::format("it expired at {}, and the clock here says {:.10}",
                                               to_rfc3339(index.expires), to_rfc3339(now)));
}

std::weak_ordering compare_releases(std::string_view version, std::int64_t build,
                                    std::string_view other_version, std::int64_t other_build) {
  const std::weak_ordering order = version_of(version) <=> version_of(other_version);
  if (std::is_neq(order) || build == 0 || other_build == 0) return order;
  return build <=> other_build;
}

std::string required_minor_version(std::string_view running, std::string_view offered) {
  const auto now = version_of(running);
  const auto then = version_of(offered);
  if (!now || !then || now->major != then->major || then->minor - now->minor < 2) return {};
  return std::format("{}.{}", now->major, now->minor + 1);
}

}  // namespace tripod::boards
