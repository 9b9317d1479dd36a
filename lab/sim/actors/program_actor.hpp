#pragma once
// A short program that uses the media driver on its host, written as one function.

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/testing/sim/actor.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::sim {

class ProgramActor final : public Actor {
  public:
    using Program = std::function<void(ProgramActor& self, client::Aeron& aeron)>;

    ProgramActor(Run& run, virtual_world::Host& host, std::string aeron_directory, Program program)
        : Actor(run, host, "program"),
          aeron_directory_(std::move(aeron_directory)),
          program_(std::move(program)) {}
    ~ProgramActor() override { kill(); }

    /// Lets a little time pass. Returns false when the program should end.
    bool pause() {
        idle(aeron_->do_work());
        return !should_end();
    }
    [[nodiscard]] platform::Platform platform() const { return process()->platform(); }

    template <typename Message>
    static void offer(client::Publication& publication, const Message& message,
                      ConstBytes trailer = {}) {
        std::vector<std::byte> bytes(wire::encoded_length(message));
        (void)wire::encode(bytes, message);
        bytes.insert(bytes.end(), trailer.begin(), trailer.end());
        (void)publication.offer(ConstBytes(bytes));
    }

  private:
    void live(platform::Platform platform) override {
        client::Context context;
        context.aeron_directory = aeron_directory_;
        context.use_conductor_invoker = true;
        context.await_idle = [this] { idle(0); };
        context.error_handler = [](const std::exception&) {};
        const auto aeron = client::Aeron::connect(std::move(context), platform);
        aeron_ = aeron.get();
        program_(*this, *aeron);
    }

    std::string aeron_directory_;
    Program program_;
    client::Aeron* aeron_ = nullptr;
};

}  // namespace tern::sim
