#pragma once
// One buffer for each thread that uses an object. Thread safety: the caller locks.

#include <map>
#include <memory>

namespace tern::capi {

template <typename Buffer>
class ThreadBuffers {
  public:
    /// The buffers of threads that have ended are freed when a new thread comes.
    [[nodiscard]] Buffer& of_this_thread() {
        thread_local const auto kThread = std::make_shared<char>();
        if (const auto found = buffers_.find(kThread); found != buffers_.end())
            return found->second;
        std::erase_if(buffers_, [](const auto& each) { return each.first.expired(); });
        return buffers_[kThread];
    }

  private:
    std::map<std::weak_ptr<char>, Buffer, std::owner_less<>> buffers_;
};

}  // namespace tern::capi
