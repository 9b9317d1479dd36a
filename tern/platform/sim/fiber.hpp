#pragma once
// A thread of the simulated world: a function with a stack of its own, which stands still wherever
// it calls suspend() and goes on there at the next resume(). Internal to sim/.
//
// Exceptions may be thrown and caught within the function, also across suspensions; none leaves it
// (that is an assertion). A fiber that is destroyed has finished.
//
// Thread safety: none; all fibers of a world on one thread.

#include <functional>
#include <memory>

#include "tern/base/function_ref.hpp"

namespace tern::platform::sim {

/// Bytes of stack of each fiber; behind it is a page that must not be touched.
inline constexpr std::size_t kFiberStackLength = 1024 * 1024;

class Fiber {
  public:
    explicit Fiber(std::function<void()> body);
    ~Fiber();
    Fiber(const Fiber&) = delete;
    Fiber& operator=(const Fiber&) = delete;

    /// From outside of any fiber, or of another one: runs it until it suspends or finishes.
    void resume();
    [[nodiscard]] bool finished() const noexcept;
    /// From within: back to whoever resumed it.
    void suspend();

  private:
    struct Context;
    std::unique_ptr<Context> context_;
};

/// Runs the job on the thread's own stack, for code that cannot run on a fiber's, such as an
/// interpreter. No other fiber runs meanwhile. The job must neither throw nor suspend.
void run_on_thread_stack(FunctionRef<void()> job) noexcept;

}  // namespace tern::platform::sim
