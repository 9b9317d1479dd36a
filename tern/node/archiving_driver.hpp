#pragma once
// Media driver and archive in one process (upstream's ArchivingMediaDriver). Composition only.
//
// Threading: each as its own setting says (aeron.threading.mode, aeron.archive.threading.mode).
// What is in invoker mode is driven by the owner with invoke(); a driver that is invoked needs an
// archive that is, too, since the two wait for each other.
//
// Errors of the archive are in its own log (mark file) and counter, and as with upstream in those
// of the driver, where an operator looks first.
//
// Starting: driver, archive. Closing: archive, driver, each tried whatever became of the one
// before; closing twice is harmless. Should the archive end by itself, context.on_end is called and
// failure() says why.
//
// Thread safety: launch, invoke and close from one thread.

#include <functional>
#include <memory>
#include <string>

#include "tern/archive/archive.hpp"
#include "tern/base/properties.hpp"
#include "tern/driver/media_driver.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::node {

struct ArchivingDriverContext {
    driver::DriverContext driver;
    archive::ArchiveContext archive;  ///< its Aeron directory is the driver's
    /// The archive has failed; called on its thread.
    std::function<void()> on_end{};

    /// Everything that upstream's ArchivingMediaDriver reads. Throws ConfigurationError.
    [[nodiscard]] static ArchivingDriverContext from_properties(const Properties& properties,
                                                                platform::Platform platform);
    /// Throws ConfigurationError.
    void validate() const;
};

class ArchivingDriver {
  public:
    [[nodiscard]] static std::unique_ptr<ArchivingDriver> launch(
        ArchivingDriverContext context,
        platform::Platform platform = platform::posix::make_platform());
    ~ArchivingDriver();  ///< closes
    ArchivingDriver(const ArchivingDriver&) = delete;
    ArchivingDriver& operator=(const ArchivingDriver&) = delete;

    /// One duty cycle of what is in invoker mode; returns work done.
    int invoke();
    /// Something is in invoker mode.
    [[nodiscard]] bool is_invoked() const noexcept;

    void close();

    [[nodiscard]] driver::MediaDriver& driver() noexcept { return *driver_; }
    [[nodiscard]] archive::Archive& archive() noexcept { return *archive_; }

  private:
    ArchivingDriver() = default;
    std::unique_ptr<driver::MediaDriver> driver_;
    std::unique_ptr<archive::Archive> archive_;
};

}  // namespace tern::node
