#include "tern/base/release.hpp"

namespace tern {

const char* release_version() noexcept { return TERN_VERSION; }

}  // namespace tern
