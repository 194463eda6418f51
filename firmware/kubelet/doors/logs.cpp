#include "firmware/kubelet/doors/logs.h"

#include <algorithm>

#include "firmware/kube/values/seconds.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/http/patience.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t piece_bytes = 64 * 1024;
constexpr Duration follow_pause = std::chrono::milliseconds(200);

struct Wishes {
  WallTime since{};
  std::optional<std::uint64_t> tail_lines;
  std::uint64_t bytes_left = UINT64_MAX;
  bool timestamps = false;
  bool follow = false;
  std::string_view stream;  // empty: both
};

Wishes read_wishes(const Query& query, WallTime now) {
  Wishes wishes;
  if (const auto seconds = to_number<std::int64_t>(find(query, "sinceSeconds")))
    wishes.since = now - kube::saturating_seconds(*seconds);
  if (const auto time = parse_rfc3339(find(query, "sinceTime"))) wishes.since = *time;
  wishes.tail_lines = to_number<std::uint64_t>(find(query, "tailLines"));
  if (const auto limit = to_number<std::uint64_t>(find(query, "limitBytes")))
    wishes.bytes_left = *limit;
  wishes.timestamps = find(query, "timestamps") == "true";
  wishes.follow = find(query, "follow") == "true";
  const std::string_view stream = find(query, "stream");
  if (stream == "Stdout") wishes.stream = "stdout";
  if (stream == "Stderr") wishes.stream = "stderr";
  return wishes;
}

/// Where the last lines of a file begin.
std::uint64_t find_tail(os::PodGround& ground, const std::string& file, std::uint64_t lines) {
  const auto facts = ground.read_piece(file, 0, 0);
  if (!facts || facts->size == 0) return 0;
  std::uint64_t end = facts->size - 1;  // its last line end does not count
  while (end > 0 && lines > 0) {
    const std::uint64_t begin = end > piece_bytes ? end - piece_bytes : 0;
    const auto piece = ground.read_piece(file, begin, static_cast<std::size_t>(end - begin));
    if (!piece) return 0;
    for (std::size_t i = piece->bytes.size(); i-- > 0;) {
      if (piece->bytes[i] == '\n' && --lines == 0) return begin + i + 1;
    }
    end = begin;
  }
  return lines == 0 ? facts->size : 0;
}

struct LogPosition {
  std::optional<std::uint64_t> file_number;  // none before the first read
  std::uint64_t offset = 0;
};

/// The files that were full, the oldest first, and then the one that is written.
os::Listing log_files(os::PodGround& ground, const std::string& file) {
  const std::string folder = file.substr(0, file.rfind('/'));
  std::vector<std::string> files;
  for (const std::string& name : TRY(os::empty_if_missing(ground.names_in(folder))))
    if (std::string path = folder + "/" + name; path.starts_with(file + "."))
      files.push_back(std::move(path));
  files.push_back(file);
  return files;
}

/// The next bytes, also after a rotation. Empty if there are none yet. Blocks.
Result<Bytes> read_log(os::PodGround& ground, const std::string& file, LogPosition& at) {
  const auto take = [&at](os::FilePiece piece, std::uint64_t offset) {
    at = {piece.number, offset + piece.bytes.size()};
    return std::move(piece.bytes);
  };
  auto piece = ground.read_piece(file, at.offset, piece_bytes);
  if (!piece && (!at.file_number || piece.error() != ErrorCode::not_found))
    return std::unexpected(piece.error());
  if (piece && piece->number == at.file_number.value_or(piece->number))
    return take(std::move(*piece), at.offset);
  const std::vector<std::string> files = TRY(log_files(ground, file));
  std::size_t next = 0;  // the oldest, if the one that was being read has been deleted
  for (std::size_t i = 0; i + 1 < files.size(); ++i) {
    auto rest = ground.read_piece(files[i], at.offset, piece_bytes);
    if (!rest && rest.error() != ErrorCode::not_found) return std::unexpected(rest.error());
    if (!rest || rest->number != at.file_number) continue;
    if (!rest->bytes.empty()) return take(std::move(*rest), at.offset);
    next = i + 1;
  }
  piece = ground.read_piece(files[next], 0, piece_bytes);
  if (TRY(log_files(ground, file)) != files)
    return Bytes();                                     // rotated again: it may be a later file
  return piece ? take(std::move(*piece), 0) : Bytes();  // the new file may not be made yet
}

/// Turns the lines of the file into what the client wants to see.
class Reader {
 public:
  explicit Reader(Wishes wishes) : wishes_(wishes) {}

  void append(BytesView data, Bytes& out) {
    unfinished_ += data;
    std::size_t begin = 0;
    for (std::size_t end; (end = unfinished_.find('\n', begin)) != Bytes::npos; begin = end + 1)
      show(std::string_view(unfinished_).substr(begin, end - begin), out);
    unfinished_.erase(0, begin);
    out.resize(static_cast<std::size_t>(std::min<std::uint64_t>(out.size(), wishes_.bytes_left)));
    wishes_.bytes_left -= out.size();
  }
  bool done() const { return wishes_.bytes_left == 0; }

 private:
  void show(std::string_view text, Bytes& out) {
    const auto line = parse_log_line(text);
    if (!line || (!wishes_.stream.empty() && line->stream != wishes_.stream)) return;
    if (wishes_.since != WallTime() &&
        parse_rfc3339(line->time).value_or(wishes_.since) < wishes_.since)
      return;
    if (wishes_.timestamps && begins_) out.append(line->time).append(" ");
    out += line->text;
    if (line->whole) out += '\n';
    begins_ = line->whole;
  }

  Wishes wishes_;
  Bytes unfinished_;
  bool begins_ = true;
};

}  // namespace

std::optional<LogLine> parse_log_line(std::string_view line) {
  LogLine out;
  std::string_view tag;
  for (std::string_view* part : {&out.time, &out.stream, &tag}) {
    const std::size_t blank = line.find(' ');
    if (blank == std::string_view::npos) return std::nullopt;
    *part = line.substr(0, blank);
    line.remove_prefix(blank + 1);
  }
  out.whole = !tag.starts_with('P');
  out.text = line;
  return out;
}

Task<void> serve_log(http::Exchange* exchange, const LogSource* source, Query query) {
  const Wishes wishes = read_wishes(query, source->clock.wall_now());
  LogPosition position;
  if (wishes.tail_lines) {
    position.offset = co_await async::run_on(source->lane, [&] {
      // The offset is one of this file, also if it is rotated before the first read.
      if (const auto facts = source->ground.read_piece(source->file, 0, 0))
        position.file_number = facts->number;
      return find_tail(source->ground, source->file, *wishes.tail_lines);
    });
  }
  Reader reader(wishes);
  exchange->set_body_limit(http::no_haste);
  exchange->respond({200, {{"content-type", "text/plain"}}});
  while (!reader.done()) {
    const bool runs = source->runs();  // before it is read: nothing is missed
    const auto piece = co_await async::run_on(
        source->lane, [&] { return read_log(source->ground, source->file, position); });
    if (!piece) break;
    if (!piece->empty()) {
      Bytes out;
      reader.append(*piece, out);
      if (!out.empty() && !co_await exchange->write(share(std::move(out)))) co_return;
      continue;
    }
    if (!wishes.follow || !runs) break;
    if (!co_await async::sleep_for(source->clock, follow_pause)) break;
  }
  exchange->finish();
}

}  // namespace tripod::kubelet
