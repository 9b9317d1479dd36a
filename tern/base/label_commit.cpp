#include "tern/base/label_commit.hpp"

#include <atomic>
#include <utility>

#include "tern/base/version.hpp"

namespace tern {
namespace {

/// It is never freed, because other threads may read it while the process exits.
constinit std::atomic<const std::string*> label_commit_text{nullptr};

}  // namespace

std::string_view label_commit() {
    const std::string* const text = label_commit_text.load();
    return text == nullptr ? kCommit : std::string_view(*text);
}

void set_label_commit(std::string text) { label_commit_text = new std::string(std::move(text)); }

}  // namespace tern
