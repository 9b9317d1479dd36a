#include "tern/platform/posix/look_up.hpp"

#include <system_error>
#include <thread>

#include "tern/platform/posix/network.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::platform::posix {

PosixLookUp::PosixLookUp(std::string_view host) {
    std::packaged_task<Addresses()> task([name = std::string(host)] {
        name_thread("look-up");
        unpin_thread();
        const auto found = resolve_all(name, false);
        return found ? Addresses(*found, "") : Addresses({}, found.error());
    });
    pending_ = task.get_future();
    try {
        std::thread(std::move(task)).detach();
    } catch (const std::system_error& error) {
        answer_ = std::unexpected("cannot look up host " + std::string(host) + ": " + error.what());
        return;
    }
    static_cast<void>(pending_.wait_for(kPrompt));
}

const LookUp::Answer* PosixLookUp::answer() noexcept {
    using std::chrono::seconds;
    if (!answer_ && pending_.wait_for(seconds(0)) == std::future_status::ready) {
        Addresses found = pending_.get();
        addresses_ = std::move(found.first);
        answer_ = addresses_.empty() ? Answer(std::unexpect, std::move(found.second))
                                     : Answer(addresses_.front());
    }
    return answer_ ? &*answer_ : nullptr;
}

}  // namespace tern::platform::posix
