#include "platform/archive/unpacker.h"

#include <gtest/gtest.h>
#include <zstd.h>

namespace tripod::archive {
namespace {

Bytes gzip(BytesView text) {
  Bytes out;
  http::GzipWriter writer;
  writer.write(text, out);
  writer.finish(out);
  return out;
}

Bytes zstd(BytesView text, int level = 3) {
  Bytes out(ZSTD_compressBound(text.size()), '\0');
  out.resize(ZSTD_compress(out.data(), out.size(), text.data(), text.size(), level));
  return out;
}

/// The text, or what was wrong.
std::string unpack(BytesView packed, std::size_t piece_bytes = 100'000) {
  Bytes out;
  Unpacker unpacker([&](BytesView piece) {
    EXPECT_FALSE(piece.empty());
    out += piece;
    return Result<>();
  });
  Result<> done;
  for (std::size_t at = 0; at < packed.size() && done; at += piece_bytes) {
    done = unpacker.add(Bytes(packed.substr(at, piece_bytes)));
  }
  if (done) done = unpacker.finish();
  return done ? out : "error: " + done.error().message;
}

/// Not too easy to pack, and longer than any buffer.
Bytes long_text() {
  Bytes text;
  for (int i = 0; text.size() < 500'000; ++i) text += std::to_string(i * 7919);
  return text;
}

TEST(Unpacker, takes_off_what_the_beginning_tells) {
  const Bytes text = long_text();
  for (const std::size_t piece : {1U, 3U, 4096U, 1000000U}) {
    EXPECT_EQ(unpack(gzip(text), piece), text) << piece;
    EXPECT_EQ(unpack(zstd(text), piece), text) << piece;
    EXPECT_EQ(unpack(text, piece), text) << piece;
  }
  for (const std::string_view tiny : {"", "a", "ab", "abc", "abcd"}) {
    EXPECT_EQ(unpack(tiny), tiny);
    EXPECT_EQ(unpack(gzip(tiny)), tiny);
    EXPECT_EQ(unpack(zstd(tiny)), tiny);
  }
}

TEST(Unpacker, goes_on_with_further_members_and_frames) {
  EXPECT_EQ(unpack(gzip("one") + gzip("two")), "onetwo");
  EXPECT_EQ(unpack(zstd("one") + zstd("two")), "onetwo");
  const BytesView skipped("\x50\x2a\x4d\x18\x03\0\0\0abc", 11);  // RFC 8878, 3.1.2
  EXPECT_EQ(unpack(zstd("one") + Bytes(skipped)), "one");
}

TEST(Unpacker, notices_what_is_missing_or_broken) {
  const Bytes text = long_text();
  for (const Bytes& packed : {gzip(text), zstd(text)}) {
    EXPECT_EQ(unpack(packed.substr(0, packed.size() - 5)),
              "error: packed data that ends too early");
    Bytes changed = packed;
    changed[packed.size() / 2] = static_cast<char>(~changed[packed.size() / 2]);
    changed[packed.size() / 2 + 1] = static_cast<char>(~changed[packed.size() / 2 + 1]);
    EXPECT_NE(unpack(changed), text);
    EXPECT_TRUE(unpack(packed + "rubbish").starts_with("error: broken"))
        << unpack(packed + "rubbish").substr(0, 90);
  }
}

TEST(Unpacker, refuses_frames_of_unfinished_versions_and_large_windows) {
  const BytesView version_7("\x27\xb5\x2f\xfd\0\0\0\0\0\0\0\0\0\0\0\0", 16);
  EXPECT_TRUE(unpack(zstd("a") + Bytes(version_7)).starts_with("error: broken zstd"));
  // A frame that wants 256 MiB to be remembered: descriptor and window (RFC 8878, 3.1.1.1).
  const BytesView greedy("\x28\xb5\x2f\xfd\0\x90\x01\0\0", 9);
  EXPECT_TRUE(unpack(greedy).starts_with("error: broken zstd")) << unpack(greedy);
}

TEST(Unpacker, a_large_window_counts_as_far_as_it_is_filled) {
  const auto read = [](int blocks) {
    Bytes frame("\x28\xb5\x2f\xfd\0\x88", 6);                               // a window of 128 MiB
    for (int i = 0; i < blocks; ++i) frame += BytesView("\x02\0\x10x", 4);  // 128 KiB of one byte
    return Unpacker([](BytesView) { return Result<>(); }, 1 << 20)
        .add(frame + Bytes("\x01\0\0", 3));
  };
  EXPECT_TRUE(read(8));
  EXPECT_EQ(read(9).error().code, ErrorCode::too_large);
}

TEST(Unpacker, passes_errors_on) {
  Unpacker unpacker([](BytesView) { return fail(ErrorCode::no_space, "full"); });
  auto done = unpacker.add(gzip("text"));
  ASSERT_FALSE(done);
  EXPECT_EQ(done.error().message, "full");
}

}  // namespace
}  // namespace tripod::archive
