#include "firmware/kubelet/images/archive/import.h"

#include <algorithm>
#include <format>

#include "firmware/kubelet/images/manifest.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t step_bytes = 512 * 1024;
constexpr std::size_t contents_bytes_max = 16 * 1024 * 1024;
constexpr std::size_t entry_overhead_bytes = 160;  // of a node of a map

}  // namespace

/// One time through the archive.
class ArchiveImport::Pass : public archive::TarReader::Visitor {
 public:
  explicit Pass(std::unique_ptr<os::FileReader> file)
      : file_(std::move(file)),
        reader_(*this),
        unpacker_([this](BytesView piece) { return reader_.add(piece); }) {}

  /// True: the archive has ended.
  Result<bool> step() {
    Bytes piece = TRY(file_->read(step_bytes));
    if (!piece.empty()) {
      TRY(unpacker_.add(std::move(piece)));
      return false;
    }
    TRY(unpacker_.finish());
    if (!reader_.complete()) return fail(ErrorCode::invalid, "the archive ends too early");
    return true;
  }
  /// After its end.
  virtual Result<> finish() = 0;

 protected:
  static std::string path_of(const archive::Member& member) { return link_target("", member.path); }

 private:
  std::unique_ptr<os::FileReader> file_;
  archive::TarReader reader_;
  archive::Unpacker unpacker_;
};

/// The first time: what is there.
class ArchiveImport::Look final : public Pass {
 public:
  Look(ArchiveImport& import, std::unique_ptr<os::FileReader> file)
      : Pass(std::move(file)), import_(import) {}

  Result<> on_member(archive::Member member) override {
    using enum archive::Member::Kind;
    document_ = nullptr;
    path_ = path_of(member);
    may_be_document_ = member.kind == file && member.size_bytes <= document_bytes_max;
    if (member.kind != symbolic_link && member.kind != hard_link) return {};
    std::string target = link_target(member.kind == hard_link ? "" : path_, member.target);
    bytes_ += path_.size() + target.size() + entry_overhead_bytes;
    contents_.links.insert_or_assign(path_, std::move(target));
    return check_size();
  }
  Result<> on_content(BytesView piece) override {
    if (!may_be_document_) return {};
    if (document_ == nullptr) {
      may_be_document_ = piece[0] == '{' || piece[0] == '[';  // else a small layer
      if (!may_be_document_) return {};
      document_ = &contents_.documents[path_];
      document_->clear();
      bytes_ += path_.size() + entry_overhead_bytes;
    }
    *document_ += piece;
    bytes_ += piece.size();
    return check_size();
  }
  Result<> finish() override { return import_.plan(contents_); }

 private:
  Result<> check_size() const {
    if (bytes_ <= contents_bytes_max) return {};
    return fail(ErrorCode::too_large, "the archive has too many manifests or links");
  }

  ArchiveImport& import_;
  ArchiveContents contents_;
  std::string path_;
  bool may_be_document_ = false;
  Bytes* document_ = nullptr;
  std::size_t bytes_ = 0;
};

/// The second time: the layers that are not there yet.
class ArchiveImport::Unpack final : public Pass {
 public:
  Unpack(ArchiveImport& import, std::unique_ptr<os::FileReader> file)
      : Pass(std::move(file)), import_(import) {
    for (const ArchivedImage& image : import.images_) {
      for (const ArchivedImage::Layer& each : image.layers) {
        if (!import.layers_.contains(each.digest)) wanted_.emplace(each.path, each.digest);
      }
    }
  }

  Result<> on_member(archive::Member member) override {
    const auto wanted = wanted_.find(path_of(member));
    if (wanted == wanted_.end() || member.kind != archive::Member::Kind::file) return {};
    digest_ = wanted->second;
    wanted_.erase(wanted);
    if (import_.layers_.contains(digest_)) return {};  // it came under another path
    layer_ = TRY(import_.store_.begin_layer(digest_));
    left_ = member.size_bytes;
    return left_ == 0 ? finish_layer() : Result<>();
  }
  Result<> on_content(BytesView piece) override {
    if (!layer_) return {};
    TRY(layer_->add(Bytes(piece)));
    left_ -= piece.size();
    return left_ == 0 ? finish_layer() : Result<>();
  }
  Result<> finish() override {
    if (!wanted_.empty()) {
      return fail(ErrorCode::invalid, std::format("the archive has no {}", wanted_.begin()->first));
    }
    return import_.put_images();
  }

 private:
  Result<> finish_layer() {
    TRY(layer_->finish(digest_, ""));
    const std::uint64_t size = layer_->content_bytes();
    import_.layers_.emplace(digest_, HeldLayer{std::move(*layer_).hold(), size});
    layer_.reset();
    return {};
  }

  ArchiveImport& import_;
  std::map<std::string, std::string> wanted_;  // path to digest
  std::unique_ptr<Layer> layer_;
  std::string digest_;
  std::uint64_t left_ = 0;
};

ArchiveImport::ArchiveImport(ImageStore& store, os::OpenFile open, std::string file, WallTime now)
    : store_(store), open_(std::move(open)), file_(std::move(file)), now_(now) {}

ArchiveImport::~ArchiveImport() = default;

Result<bool> ArchiveImport::step() {
  if (!pass_) {
    auto file = TRY(open_(file_));
    if (planned_) {
      pass_ = std::make_unique<Unpack>(*this, std::move(file));
    } else {
      pass_ = std::make_unique<Look>(*this, std::move(file));
    }
  }
  if (!TRY(pass_->step())) return false;
  TRY(pass_->finish());
  pass_.reset();
  return std::exchange(planned_, true);
}

Result<> ArchiveImport::plan(const ArchiveContents& contents) {
  images_ = TRY(read_archive_index(contents));
  for (const ArchivedImage& image : images_) {
    for (const ArchivedImage::Layer& each : image.layers) {
      auto hold = store_.hold_layer(each.digest);
      if (!hold || layers_.contains(each.digest)) continue;
      layers_.emplace(each.digest, HeldLayer{std::move(hold), store_.size_of_layer(each.digest)});
    }
  }
  return {};
}

Result<> ArchiveImport::put_images() {
  for (ArchivedImage& image : images_) {
    ImageRecord record{.id = image.id,
                       .container = std::move(image.container),
                       .documents = std::move(image.documents)};
    for (const ArchivedImage::Layer& each : image.layers) {
      record.layers.push_back({each.digest, layers_.find(each.digest)->second.size_bytes});
    }
    std::vector<NameRecord> names;
    names.reserve(image.names.size());
    for (const std::string& name : image.names) {
      names.push_back({.name = name,
                       .id = image.id,
                       .source = ImageSource::archive,
                       .time_us = now_.time_since_epoch().count(),
                       .access = {.is_public = true},
                       .is_imported = true});
    }
    TRY(store_.put(record, names));
    names_.push_back(image.names.empty() ? image.id : image.names.front());
  }
  return {};
}

}  // namespace tripod::kubelet
