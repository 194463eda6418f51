#include "platform/websocket/frames.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <span>

#include "platform/base/hash/sha1.h"

namespace tripod::websocket {

namespace {

constexpr std::size_t control_bytes_max = 125;

std::size_t mask_size(BytesView head) {
  return (head[1] & 0x80) != 0 ? sizeof(Mask) : 0;
}

/// `offset` is where `data` begins in the frame's payload.
void apply_mask(std::span<char> data, Mask mask, std::size_t offset) {
  std::array<char, sizeof(std::uint64_t)> key{};
  for (std::size_t i = 0; i < key.size(); ++i) key[i] = mask[(offset + i) % mask.size()];
  const auto wide_key = std::bit_cast<std::uint64_t>(key);
  char* at = data.data();
  const char* const end = at + data.size();
  for (std::size_t words = data.size() / sizeof(wide_key); words > 0; --words) {
    std::uint64_t word = 0;
    std::memcpy(&word, at, sizeof(word));
    word ^= wide_key;
    std::memcpy(at, &word, sizeof(word));
    at += sizeof(word);
  }
  for (std::size_t i = 0; at != end; ++at, ++i) *at = static_cast<char>(*at ^ key[i]);
}

/// Of a head whose first two bytes are there.
std::size_t head_size(BytesView head) {
  const int length = head[1] & 127;
  return 2 + mask_size(head) + (length == 126 ? 2U : length == 127 ? 8U : 0U);
}

}  // namespace

Result<> Reader::receive(BytesView data) {
  while (!data.empty()) {
    if (inside_) {
      take_payload(data);
      continue;
    }
    const std::size_t wanted = head_.size() < 2 ? 2 : head_size(head_);
    const std::size_t take = std::min(wanted - head_.size(), data.size());
    head_ += data.substr(0, take);
    data.remove_prefix(take);
    if (head_.size() < 2 || head_.size() < head_size(head_)) continue;
    TRY(begin_frame());
  }
  return {};
}

Result<> Reader::begin_frame() {
  const auto first = static_cast<std::uint8_t>(head_[0]);
  const std::size_t bytes = head_.size() - 2 - mask_size(head_);  // of a longer length
  payload_left_ = bytes == 0 ? head_[1] & 127 : 0;
  for (std::size_t i = 0; i < bytes; ++i) {
    payload_left_ = payload_left_ << 8 | static_cast<std::uint8_t>(head_[2 + i]);
  }
  const bool masked = mask_size(head_) > 0;
  if (masked) std::copy_n(head_.end() - 4, 4, mask_.begin());
  const auto opcode = static_cast<Opcode>(first & 15);
  const bool control = (first & 8) != 0;
  const bool known =
      opcode <= Opcode::binary || (opcode >= Opcode::close && opcode <= Opcode::pong);
  if (masked != (sender_ == Sender::client) || !known || (first & 0x70) != 0 ||
      (control && payload_left_ > control_bytes_max))
    return fail(ErrorCode::invalid, "invalid WebSocket frame");
  head_.clear();
  control_.clear();
  opcode_ = opcode;
  masked_ = 0;
  inside_ = true;
  begins_ = opcode == Opcode::text || opcode == Opcode::binary;
  BytesView nothing;
  if (payload_left_ == 0) take_payload(nothing);
  return {};
}

void Reader::take_payload(BytesView& data) {
  BytesView piece(data.substr(
      0, static_cast<std::size_t>(std::min<std::uint64_t>(payload_left_, data.size()))));
  data.remove_prefix(piece.size());
  payload_left_ -= piece.size();
  Bytes unmasked;
  if (sender_ == Sender::client) {
    unmasked = piece;
    apply_mask(unmasked, mask_, masked_);
    masked_ += piece.size();
    piece = unmasked;
  }
  inside_ = payload_left_ > 0;
  if (opcode_ <= Opcode::binary) return sink_.on_message(piece, std::exchange(begins_, false));
  control_ += piece;
  if (inside_) return;
  if (opcode_ == Opcode::ping) sink_.on_ping(control_);
  if (opcode_ == Opcode::close) sink_.on_close();
}

void append_head(Bytes& out, Opcode opcode, std::size_t size) {
  out += static_cast<char>(0x80 | static_cast<int>(opcode));
  if (size < 126) {
    out += static_cast<char>(size);
    return;
  }
  const bool large = size > 0xffff;
  out += static_cast<char>(large ? 127 : 126);
  for (int shift = large ? 56 : 8; shift >= 0; shift -= 8) {
    out += static_cast<char>(std::uint64_t{size} >> shift & 255);
  }
}

void append_masked(Bytes& out, Opcode opcode, BytesView payload, Mask mask) {
  const std::size_t length_at = out.size() + 1;
  append_head(out, opcode, payload.size());
  out[length_at] = static_cast<char>(out[length_at] | 0x80);
  out.append(mask.data(), mask.size()).append(payload);
  apply_mask(std::span(out).last(payload.size()), mask, 0);
}

std::string accept_key(std::string_view key) {
  const auto digest = sha1(Bytes(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
  return to_base64(Bytes(digest.begin(), digest.end()));
}

}  // namespace tripod::websocket
