#include "platform/archive/tar_reader.h"

#include <algorithm>
#include <format>
#include <optional>

#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::archive {
namespace {

constexpr std::size_t block_bytes = 512;
constexpr std::size_t attribute_overhead_bytes = 64;

struct Field {
  std::size_t offset;
  std::size_t size;
};
constexpr Field name_field{0, 100};
constexpr Field mode_field{100, 8};
constexpr Field user_field{108, 8};
constexpr Field group_field{116, 8};
constexpr Field size_field{124, 12};
constexpr Field changed_field{136, 12};
constexpr Field checksum_field{148, 8};
constexpr std::size_t type_offset = 156;
constexpr Field target_field{157, 100};
constexpr Field magic_field{257, 6};
constexpr Field prefix_field{345, 155};

std::unexpected<Error> broken(std::string_view what) {
  return fail(ErrorCode::invalid, std::format("broken tar archive: {}", what));
}

BytesView field_of(BytesView header, Field field) {
  return header.substr(field.offset, field.size);
}

std::string_view text_of(BytesView header, Field field) {
  const BytesView bytes = field_of(header, field);
  return bytes.substr(0, bytes.find('\0'));
}

/// Octal digits between blanks and zeros; or, GNU's way, a big-endian number behind the bit 0x80.
std::optional<std::int64_t> number_of(BytesView header, Field field) {
  const BytesView bytes = field_of(header, field);
  const auto first = static_cast<unsigned char>(bytes[0]);
  if ((first & 0x80) == 0) {
    const std::string_view digits = trim(text_of(header, field));
    return digits.empty() ? 0 : to_number<std::int64_t>(digits, 8);
  }
  const bool negative = (first & 0x40) != 0;
  std::uint64_t value = negative ? ~std::uint64_t{0} : 0;
  const std::uint64_t sign = value >> 55;  // the nine bits that must stay alike
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    const auto byte = static_cast<unsigned char>(at == 0 && !negative ? first & 0x7f : bytes[at]);
    if (value >> 55 != sign) return std::nullopt;
    value = value << 8 | byte;
  }
  return static_cast<std::int64_t>(value);
}

bool has_good_checksum(BytesView header) {
  const auto wanted = number_of(header, checksum_field);
  std::int64_t sum = 0;
  std::int64_t signed_sum = 0;  // what some old programs wrote
  for (std::size_t at = 0; at < header.size(); ++at) {
    const bool own =
        at >= checksum_field.offset && at < checksum_field.offset + checksum_field.size;
    const char byte = own ? ' ' : header[at];
    sum += static_cast<unsigned char>(byte);
    signed_sum += static_cast<signed char>(byte);
  }
  return wanted && (*wanted == sum || *wanted == signed_sum);
}

Member::Kind kind_of(char type, bool is_folder_name) {
  using enum Member::Kind;
  switch (type) {
    case '\0': return is_folder_name ? directory : file;  // before 1988
    case '0':
    case '7': return file;
    case '1': return hard_link;
    case '2': return symbolic_link;
    case '3':
    case '4': return device;
    case '5': return directory;
    case '6': return pipe;
    default: return other;
  }
}

std::uint32_t id_of(std::int64_t number) {
  return std::in_range<std::uint32_t>(number) ? static_cast<std::uint32_t>(number)
                                              : TarReader::invalid_id;
}

template <typename Number>
bool take_whole(std::string_view value, Number& out) {
  const auto number = to_number<Number>(value);
  if (number) out = *number;
  return number.has_value();
}

/// "1700000000.25", also before 1970.
bool take_time(std::string_view value, Member& out) {
  const std::size_t point = std::min(value.find('.'), value.size());
  if (!take_whole(value.substr(0, point), out.changed_s)) return false;
  std::string fraction(value.substr(std::min(point + 1, value.size())));
  fraction.resize(9, '0');
  if (!take_whole(fraction, out.changed_ns) || out.changed_ns < 0) return false;
  if (value.starts_with('-') && out.changed_ns > 0) {
    if (out.changed_s == INT64_MIN) return false;
    --out.changed_s;
    out.changed_ns = 1'000'000'000 - out.changed_ns;
  }
  return true;
}

}  // namespace

Result<> TarReader::Visitor::on_hole(std::uint64_t /*bytes*/) {
  return fail(ErrorCode::unsupported, "sparse files in a tar archive");
}

Result<> TarReader::add(BytesView piece) {
  while (!piece.empty() && !ended_) {
    if (left_ > 0) {
      const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(left_, piece.size()));
      if (content_ == Content::visited) {
        TRY(visitor_.on_content(piece.substr(0, size)));
      } else if (content_ == Content::sparse) {
        TRY(read_sparse(piece.substr(0, size)));
      } else if (content_ != Content::skipped) {
        extension_ += piece.substr(0, size);
      }
      piece.remove_prefix(size);
      left_ -= size;
      if (left_ == 0) TRY(read_extension());
    } else if (padding_ > 0) {
      const std::size_t size = std::min(padding_, piece.size());
      piece.remove_prefix(size);
      padding_ -= size;
    } else if (block_.empty() && piece.size() >= block_bytes) {
      TRY(read_header(piece.substr(0, block_bytes)));
      piece.remove_prefix(block_bytes);
    } else {
      const std::size_t size = std::min(block_bytes - block_.size(), piece.size());
      block_ += piece.substr(0, size);
      piece.remove_prefix(size);
      if (block_.size() < block_bytes) break;
      TRY(read_header(std::exchange(block_, {})));
    }
  }
  if (options_.is_strict && piece.find_first_not_of('\0') != BytesView::npos)
    return broken("data follows its end");
  return {};
}

/// Implementations differ in which header wins if several give a member's name.
Result<> TarReader::check_header_order(char type) {
  if (type == 'g') return broken("it has a global extended header");
  if (type != 'x' && type != 'L' && type != 'K') {
    extension_types_.clear();
    return {};
  }
  extension_types_ += type;
  if (extension_types_.size() == 1 || extension_types_ == "KL" || extension_types_ == "LK")
    return {};
  return broken("an entry has several extended headers");
}

Result<> TarReader::read_header(BytesView header) {
  if (header.find_first_not_of('\0') == BytesView::npos) {
    ended_ = true;
    return {};
  }
  if (!has_good_checksum(header)) return broken("a header has a wrong checksum");
  const auto size = number_of(header, size_field);
  const char type = header[type_offset];
  if (!size || *size < 0) return broken("a size that is no number");
  left_ = static_cast<std::uint64_t>(*size);
  if (options_.is_strict) TRY(check_header_order(type));
  if (type == 'x' || type == 'L' || type == 'K') {
    if (left_ > options_.extended_header_bytes_max)
      return broken("a name or an attribute is too long");
    content_ = type == 'x' ? Content::pax : type == 'L' ? Content::long_path : Content::long_target;
  } else if (type == 'g') {  // for all members: nothing that matters here
    content_ = Content::skipped;
  } else {
    Member member = std::exchange(next_, {});
    if (sparse_ && !sparse_->path().empty()) member.path = sparse_->path();
    if (member.path.empty()) {
      const bool has_prefix = field_of(header, magic_field) == BytesView("ustar\0", 6);
      const std::string_view prefix = has_prefix ? text_of(header, prefix_field) : "";
      const std::string_view name = text_of(header, name_field);
      member.path = prefix.empty() ? std::string(name) : std::format("{}/{}", prefix, name);
    }
    if (member.target.empty()) member.target = text_of(header, target_field);
    if (std::max(member.path.size(), member.target.size()) > path_bytes_max)
      return broken(std::format("a path is longer than {} bytes", path_bytes_max));
    attribute_bytes_ = 0;
    const auto mode = number_of(header, mode_field);
    const auto user = number_of(header, user_field);
    const auto group = number_of(header, group_field);
    const auto changed = number_of(header, changed_field);
    if (!mode || !user || !group || !changed) return broken("a field that is no number");
    member.mode = static_cast<unsigned>(*mode & 07777);
    if (!std::exchange(has_user_, false)) member.user = id_of(*user);
    if (!std::exchange(has_group_, false)) member.group = id_of(*group);
    if (!std::exchange(has_changed_, false)) member.changed_s = *changed;
    if (std::exchange(has_size_, false)) left_ = member.size_bytes;
    if (type == 'S')
      return fail(ErrorCode::unsupported, "a sparse file in GNU's old format; use tar --posix");
    member.kind = kind_of(type, member.path.ends_with('/'));
    const bool is_file = member.kind == Member::Kind::file && !member.path.ends_with('/');
    if (options_.is_strict && !is_file && left_ > 0)
      return broken("an entry that is no file has content");
    // Of the others it is a figure, and no content follows.
    if (member.kind != Member::Kind::file && member.kind != Member::Kind::other) left_ = 0;
    TRY(begin_member(std::move(member)));
  }
  padding_ = static_cast<std::size_t>((block_bytes - left_ % block_bytes) % block_bytes);
  if (left_ == 0) return read_extension();
  return {};
}

Result<> TarReader::begin_member(Member member) {
  if (sparse_ && member.kind != Member::Kind::file) return broken("a sparse entry is no file");
  member.is_sparse = sparse_.has_value();
  member.size_bytes = sparse_ ? sparse_->file_bytes() : left_;
  content_ = sparse_ ? Content::sparse : Content::visited;
  TRY(visitor_.on_member(std::move(member)));
  return begin_extents(left_);
}

/// Does nothing until a map is complete.
Result<> TarReader::begin_extents(std::uint64_t data_bytes) {
  if (!sparse_ || sparse_->needs_block()) return {};
  extents_ = TRY(sparse_->extents(data_bytes));
  std::ranges::reverse(extents_);
  sparse_.reset();
  return visit_holes();
}

/// Goes on to the next data, or to the end of the file.
Result<> TarReader::visit_holes() {
  for (; !extents_.empty(); extents_.pop_back()) {
    SparseMap::Extent& next = extents_.back();
    if (next.hole_bytes > 0) TRY(visitor_.on_hole(std::exchange(next.hole_bytes, 0)));
    if (next.data_bytes > 0) break;
  }
  return {};
}

Result<> TarReader::read_sparse(BytesView piece) {
  const std::uint64_t later_bytes = left_ - piece.size();
  while (sparse_) {
    const BytesView part = piece.substr(0, block_bytes - extension_.size());
    extension_ += part;
    piece.remove_prefix(part.size());
    if (extension_.size() < block_bytes) return {};
    TRY(sparse_->add_block(std::exchange(extension_, {})));
    TRY(begin_extents(piece.size() + later_bytes));
  }
  while (!piece.empty()) {
    CHECK(!extents_.empty(), "the map covers all data");
    std::uint64_t& data_bytes = extents_.back().data_bytes;
    const auto size = static_cast<std::size_t>(std::min<std::uint64_t>(data_bytes, piece.size()));
    TRY(visitor_.on_content(piece.substr(0, size)));
    piece.remove_prefix(size);
    data_bytes -= size;
    TRY(visit_holes());
  }
  return {};
}

Result<> TarReader::read_extension() {
  const Bytes text = std::exchange(extension_, {});
  switch (std::exchange(content_, Content::skipped)) {
    case Content::skipped:
    case Content::visited: return {};
    case Content::sparse: return sparse_ ? broken("a sparse file ends in its map") : Result<>();
    case Content::long_path: next_.path = text.substr(0, text.find('\0')); return {};
    case Content::long_target: next_.target = text.substr(0, text.find('\0')); return {};
    case Content::pax: break;
  }
  // Records as "30 mtime=1350244992.023960108\n"; the number counts the whole record.
  std::string_view rest = text;
  while (!rest.empty()) {
    std::string_view record = rest;
    const auto size = take_number<std::size_t>(record);
    if (!size || *size == 0 || *size > rest.size() || !record.starts_with(' ') ||
        rest[*size - 1] != '\n') {
      return broken("an extended header that cannot be read");
    }
    const std::size_t begin = rest.size() - record.size() + 1;
    if (begin >= *size) return broken("an extended header that cannot be read");
    record = rest.substr(begin, *size - 1 - begin);
    const std::size_t equals = record.find('=');
    if (equals == std::string_view::npos) return broken("an extended header without a value");
    TRY(take_pax(record.substr(0, equals), record.substr(equals + 1)));
    rest.remove_prefix(*size);
  }
  return {};
}

Result<> TarReader::take_pax(std::string_view key, std::string_view value) {
  constexpr std::string_view attribute = "SCHILY.xattr.";
  constexpr std::string_view sparse = "GNU.sparse.";
  bool good = true;
  if (key == "path" || key == "linkpath") {
    if (value.contains('\0')) return broken("a name with a zero");
    (key == "path" ? next_.path : next_.target) = value;
  } else if (key.starts_with(attribute)) {
    attribute_bytes_ += key.size() + value.size() + attribute_overhead_bytes;
    if (attribute_bytes_ > extension_bytes_max)
      return broken("the extended attributes of one entry are too large");
    next_.attributes.emplace_back(key.substr(attribute.size()), value);
  } else if (key.starts_with(sparse)) {
    if (!sparse_) sparse_.emplace(options_.sparse_extents_max);
    return sparse_->add_record(key.substr(sparse.size()), value);
  } else if (value.empty()) {
    return {};  // as the header says
  } else if (key == "size") {
    good = has_size_ = take_whole(value, next_.size_bytes) && next_.size_bytes <= INT64_MAX;
  } else if (key == "uid") {
    good = has_user_ = take_whole(value, next_.user);
  } else if (key == "gid") {
    good = has_group_ = take_whole(value, next_.group);
  } else if (key == "mtime") {
    good = has_changed_ = take_time(value, next_);
  }
  if (!good) return broken(std::format("{} that is no number", key));
  return {};
}

}  // namespace tripod::archive
