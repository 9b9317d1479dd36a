// A media driver in private memory, with one Aeron client. Its owner's thread runs both.
#pragma once

#include <memory>

#include "tern/client/aeron.hpp"
#include "tern/driver/media_driver.hpp"

namespace tern::node {

class PrivateDriver {
  public:
    PrivateDriver(driver::DriverContext driver, client::Context client,
                  const platform::Platform& platform);

    [[nodiscard]] const driver::MediaDriver& driver() const { return *driver_; }
    [[nodiscard]] client::Aeron& aeron() const { return *aeron_; }
    [[nodiscard]] const platform::Platform& platform() const { return platform_; }

    int invoke() {
        const int work = invoke_driver();
        return platform_.clock.is_between_ticks() ? work : work + aeron_->do_work();
    }
    /// It calls none of the client's handlers.
    int invoke_driver() { return driver_->invoke(); }
    /// Whether anything but heartbeats has arrived since the last call.
    [[nodiscard]] bool has_received_data();
    void hurry() { driver_->hurry(); }
    [[nodiscard]] bool has_publications() const;

  private:
    std::unique_ptr<platform::Storage> storage_;
    platform::Platform platform_;
    std::unique_ptr<driver::MediaDriver> driver_;
    std::unique_ptr<client::Aeron> aeron_;
    std::int64_t received_bytes_ = 0;
};

}  // namespace tern::node
