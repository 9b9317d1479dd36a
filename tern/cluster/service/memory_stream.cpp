#include "tern/cluster/service/memory_stream.hpp"

#include <algorithm>
#include <cstdlib>
#include <new>
#include <string>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/cluster/cluster_types.hpp"

namespace tern::cluster {

namespace {

/// A log buffer on the heap. calloc() leaves the pages of a large block untouched until their use.
class HeapLog final : public platform::Mapping {
  public:
    explicit HeapLog(const logbuffer::LogParameters& parameters)
        : length_(static_cast<std::size_t>(
              logbuffer::log_file_length(parameters.term_length, parameters.page_size))),
          memory_(static_cast<std::byte*>(std::calloc(length_, 1))) {
        if (!memory_) throw std::bad_alloc();
        (void)logbuffer::LogBuffers::initialise({memory_.get(), length_}, parameters);
    }
    Bytes bytes() noexcept override { return {memory_.get(), length_}; }
    const std::string& path() const noexcept override { return path_; }
    void sync() override {}

  private:
    struct Free {
        void operator()(std::byte* memory) const noexcept { std::free(memory); }
    };
    std::size_t length_;
    std::unique_ptr<std::byte, Free> memory_;
    std::string path_;
};

/// MappedLog gets its memory from a Storage. This one supplies a HeapLog and has no files.
class HeapLogStorage final : public platform::Storage {
  public:
    explicit HeapLogStorage(const logbuffer::LogParameters& parameters) : parameters_(parameters) {}
    std::unique_ptr<platform::Mapping> open_mapped(const std::string&, platform::Access) override {
        return std::make_unique<HeapLog>(parameters_);
    }

  private:
    using Path = const std::string&;
    using Options = const platform::CreateOptions&;
    [[noreturn]] static void refuse() { throw Error("a stream in memory has no files"); }
    std::unique_ptr<platform::Mapping> create_mapped(Path, std::int64_t, Options) override {
        refuse();
    }
    std::unique_ptr<platform::File> open(Path, platform::Access) override { refuse(); }
    std::unique_ptr<platform::File> create(Path, Options) override { refuse(); }
    bool exists(Path) override { refuse(); }
    bool is_directory(Path) override { refuse(); }
    std::int64_t file_size(Path) override { refuse(); }
    void create_directories(Path, platform::Visibility) override { refuse(); }
    std::int64_t allocated_size(Path) override { refuse(); }
    std::uint64_t file_identity(Path) override { refuse(); }
    bool remove(Path) override { refuse(); }
    bool remove_directory(Path) override { refuse(); }
    void remove_all(Path) override { refuse(); }
    void rename(Path, Path) override { refuse(); }
    std::vector<std::string> list(Path) override { refuse(); }
    void sync_directory(Path) override { refuse(); }
    std::int64_t free_space(Path) override { refuse(); }
    std::string absolute(Path) override { refuse(); }

    logbuffer::LogParameters parameters_;
};

std::shared_ptr<client::MappedLog> make_heap_log(std::int32_t term_length,
                                                 std::int32_t mtu_length) {
    logbuffer::check_term_length(term_length);
    HeapLogStorage storage({.type = logbuffer::LogType::exclusive_publication,
                            .stream_id = kServiceSnapshotStreamId,
                            .term_length = term_length,
                            .mtu_length = mtu_length});
    return std::make_shared<client::MappedLog>(storage, "", false);
}

}  // namespace

MemoryStream::MemoryStream(std::int32_t term_length, std::int32_t mtu_length)
    : log_(make_heap_log(term_length, mtu_length)),
      image_(image_spec()),
      publication_(publication_spec()) {
    log_->metadata().set_connected(true);
    reclaim();
}

client::ExclusivePublication::Spec MemoryStream::publication_spec() {
    client::ExclusivePublication::Spec spec;
    spec.stream_id = log_->buffers().stream_id();
    spec.position_limit = limit();
    spec.channel = kSnapshotChannel;
    spec.log = log_;
    return spec;
}

client::Image::Spec MemoryStream::image_spec() {
    client::Image::Spec spec;
    spec.stream_id = log_->buffers().stream_id();
    spec.subscriber_position = {counters_, 1};
    spec.source_identity = kReplayChannel;
    spec.log = log_;
    return spec;
}

void MemoryStream::reclaim() {
    const logbuffer::LogBuffers& log = log_->buffers();
    while (reclaimed_position_ < image_.position()) {
        const std::int32_t offset =
            logbuffer::term_offset_of(reclaimed_position_, log.term_length());
        const std::int64_t length = std::min<std::int64_t>(log.term_length() - offset,
                                                           image_.position() - reclaimed_position_);
        std::fill_n(log.term_at(reclaimed_position_).begin() + offset, length, std::byte{0});
        reclaimed_position_ += length;
    }
    limit().set(reclaimed_position_ + log.term_length() / 2);
}

void MemoryStream::end() { log_->metadata().set_end_of_stream_position(publication_.position()); }

}  // namespace tern::cluster
