#include "tern/base/label_commit.hpp"

#include <atomic>
#include <utility>

#include "tern/base/version.hpp"

namespace tern {
namespace {

struct Label {
    std::string text;
    const Label* previous;
};

/// No label is ever freed, because other threads may read it while the process exits.
constinit std::atomic<const Label*> latest_label{nullptr};

}  // namespace

std::string_view label_commit() {
    const Label* const label = latest_label.load();
    return label == nullptr ? kCommit : std::string_view(label->text);
}

void set_label_commit(std::string text) {
    latest_label = new Label{std::move(text), latest_label.load()};
}

}  // namespace tern
