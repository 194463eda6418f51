#include "firmware/kubelet/doors/logs.h"

#include <algorithm>

#include "firmware/kube/values/seconds.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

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
  std::uint64_t offset = 0;
  if (wishes.tail_lines) {
    offset = co_await async::run_on(
        source->lane, [&] { return find_tail(source->ground, source->file, *wishes.tail_lines); });
  }
  Reader reader(wishes);
  std::uint64_t number = 0;
  bool followed = false;  // this very file
  exchange->respond({200, {{"content-type", "text/plain"}}});
  while (!reader.done()) {
    const bool runs = source->runs();  // before it is read: nothing is missed
    auto piece = co_await async::run_on(
        source->lane, [&] { return source->ground.read_piece(source->file, offset, piece_bytes); });
    if (!piece) break;
    // Another file: the one before it was full.
    if (std::exchange(number, piece->number) != piece->number && offset > 0 && followed) {
      offset = 0;
      continue;
    }
    followed = true;
    if (!piece->bytes.empty()) {
      offset += piece->bytes.size();
      Bytes out;
      reader.append(piece->bytes, out);
      if (!out.empty() && !co_await exchange->write(share(std::move(out)))) co_return;
      continue;
    }
    if (!wishes.follow || !runs) break;
    if (!co_await async::sleep_for(source->clock, follow_pause)) break;
  }
  exchange->finish();
}

}  // namespace tripod::kubelet
