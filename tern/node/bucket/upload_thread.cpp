// Runs an Uploader on a thread of its own, and connects it to its member or backup.

#include <fmt/format.h>

#include <atomic>
#include <mutex>

#include "tern/archive/checksum.hpp"
#include "tern/base/retry_delay.hpp"
#include "tern/cluster/backup/bucket_status.hpp"
#include "tern/node/bucket/s3_store.hpp"
#include "tern/node/bucket/uploader.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/agent_runner.hpp"

namespace tern::node::bucket {
namespace {

constexpr int kUploadAttempts = 3;
/// A process that stops gets this long to upload the rest of its log.
constexpr std::int64_t kLastUploadNs = 3 * kNanosPerSecond;

class UploadThread final : public Agent {
  public:
    UploadThread(const BucketSettings& settings, const cluster::MemberDirectories& directories,
                 const platform::Platform& platform)
        : platform_(platform),
          url_(settings.address.url()),
          status_path_(platform::join_path(directories.cluster, cluster::BucketStatus::kFileName)),
          uploader_({make_s3_store(settings.address, platform, kUploadAttempts,
                                   [this] { return is_too_late(); }),
                     read_bucket_key(platform.storage, settings.key_file)},
                    platform, directories, settings.max_age_ns) {
        report_.record = {.id = archive::extend_digest(0, as_bytes(url_)),
                          .max_age_ns = settings.max_age_ns};
        report_.record.set_name(url_);
        runner_.start();
    }
    ~UploadThread() override {
        deadline_ns_ = platform_.clock.nano_time() + kLastUploadNs;
        runner_.close();
    }
    UploadThread(const UploadThread&) = delete;
    UploadThread& operator=(const UploadThread&) = delete;

    cluster::BucketReport exchange(const cluster::BucketOrders& orders) {
        const std::lock_guard lock(mutex_);
        orders_ = orders;
        return report_;
    }

    int do_work() override {
        return platform_.clock.nano_time() >= retry_ns_ && poll(false) ? 1 : 0;
    }
    void on_close() override {
        while (!is_too_late() && poll(true)) {
        }
    }
    [[nodiscard]] std::string_view role_name() const override { return "tern-bucket"; }

  private:
    [[nodiscard]] bool is_too_late() const { return platform_.clock.nano_time() >= deadline_ns_; }

    bool poll(bool is_last) {
        {
            const std::lock_guard lock(mutex_);
            has_started_ = has_started_ || orders_.committed >= 0;
            uploader_.take(orders_);
        }
        publish();  // The poll may take long.
        bool has_more = false;
        try {
            has_more = uploader_.poll(is_last);
            if (!failure_.empty()) say("the bucket {} works again", url_);
            failure_.clear();
        } catch (const std::exception& error) {
            const std::int64_t now_ns = platform_.clock.nano_time();
            retry_ns_ = now_ns + delay_.next(now_ns);
            if (failure_.empty())
                complain("cannot upload to {}: {}", url_, printable(error.what()));
            failure_ = error.what();
        }
        publish();
        return has_more;
    }

    void publish() {
        const std::string& problem = failure_.empty() ? uploader_.sweep_problem() : failure_;
        {
            const std::lock_guard lock(mutex_);
            report_.record.position = uploader_.needed_position();
            report_.record.erased_before = uploader_.erased_before();
            report_.is_failing = !problem.empty();
        }
        if (has_started_) write_status(problem);
    }

    void write_status(const std::string& problem) try {
        cluster::BucketStatus status{.position = uploader_.manifest().log_end,
                                     .uploaded_ms = uploader_.manifest().time_ms};
        problem.copy(status.padded_problem.data(), status.padded_problem.size());
        const auto since_ns = uploader_.missing_since_ns();
        if (file_ && status == written_ && since_ns == written_since_ns_) return;
        written_ = status;
        written_since_ns_ = since_ns;
        if (since_ns)
            status.waiting_since_ms = platform_.clock.epoch_ms() -
                                      ((platform_.clock.nano_time() - *since_ns) / kNanosPerMilli);
        if (!file_) file_ = platform_.storage.create(status_path_, {.exclusive = false});
        file_->write_at(0, cluster::record_bytes(cluster::with_checksum(status)));
    } catch (const platform::StorageError&) {
        file_.reset();  // A full disk must not stop the upload.
    }

    platform::Platform platform_;
    std::string url_;
    std::string status_path_;
    std::atomic<std::int64_t> deadline_ns_ = INT64_MAX;
    Uploader uploader_;
    RetryDelay delay_{100 * kNanosPerMilli, 2 * kNanosPerSecond};
    std::int64_t retry_ns_ = INT64_MIN;
    std::string failure_;
    bool has_started_ = false;
    std::unique_ptr<platform::File> file_;
    cluster::BucketStatus written_;
    std::optional<std::int64_t> written_since_ns_;

    std::mutex mutex_;  // It guards the next two.
    cluster::BucketOrders orders_;
    cluster::BucketReport report_;
    platform::AgentRunner runner_{
        *this, platform::make_idle_strategy("sleep-ms", "100ms"),
        [](const std::exception& error) { complain("{}", error.what()); }};
};

}  // namespace

cluster::BucketLink start_upload_thread(const BucketSettings& settings,
                                        const std::string& cluster_directory,
                                        const std::string& archive_directory,
                                        const platform::Platform& platform) {
    const auto thread = std::make_shared<UploadThread>(
        settings, cluster::MemberDirectories{cluster_directory, archive_directory}, platform);
    return [thread](const cluster::BucketOrders& orders) { return thread->exchange(orders); };
}

}  // namespace tern::node::bucket
