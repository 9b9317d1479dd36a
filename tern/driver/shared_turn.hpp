#pragma once
// Sender, receiver and conductor on one thread. A message waits for the turn that is under way, so
// a turn is short: the clock is read again only after work, and what arrives at a quiet driver is
// left to its subscriber, who may be on this thread, before the conductor looks at it.
//
// An error of one does not keep the others from their turn. Thread safety: none.

#include <exception>
#include <string_view>
#include <utility>

#include "tern/driver/driver_conductor.hpp"
#include "tern/driver/receiver.hpp"
#include "tern/driver/sender.hpp"

namespace tern::driver {

class SharedTurn final : public Agent {
  public:
    SharedTurn(Sender& sender, Receiver& receiver, DriverConductor& conductor,
               const platform::Clock& clock, ErrorHandler error_handler)
        : sender_(sender),
          receiver_(receiver),
          conductor_(conductor),
          clock_(clock),
          error_handler_(std::move(error_handler)) {}

    int do_work() override {
        std::int64_t now_ns = clock_.nano_time();
        int work = turn_of(sender_, now_ns);
        if (work > 0) now_ns = clock_.nano_time();
        const int received = turn_of(receiver_, now_ns);
        conducted_ = 0;
        if (received == 0) {
            conducted_ = turn_of(conductor_, now_ns);
        } else if (!was_quiet_) {
            conducted_ = turn_of(conductor_, clock_.nano_time());
        }
        work += received + conducted_;
        was_quiet_ = work == 0;
        return work;
    }
    /// It describes the latest duty cycle.
    [[nodiscard]] TurnNews news() const noexcept {
        TurnNews news = conducted_ > 0 ? TurnNews::anything() : sender_.news();
        news.add(receiver_.news());
        return news;
    }
    void on_close() override {
        sender_.on_close();
        conductor_.on_close();  // the others own nothing
    }
    [[nodiscard]] std::string_view role_name() const override {
        return "[conductor, sender, receiver]";
    }

  private:
    int turn_of(auto& agent, std::int64_t now_ns) {
        try {
            return agent.work_at(now_ns);
        } catch (const AgentTermination&) {
            throw;
        } catch (const std::exception& error) {
            error_handler_(error);
            return 0;
        }
    }

    Sender& sender_;
    Receiver& receiver_;
    DriverConductor& conductor_;
    const platform::Clock& clock_;
    ErrorHandler error_handler_;
    int conducted_ = 0;
    bool was_quiet_ = false;
};

}  // namespace tern::driver
