#pragma once

#include "tern/base/error.hpp"

namespace tern::cluster {

/// A file of the cluster directory holds what no writer has written.
class DamagedFile : public Error {
    using Error::Error;
};

}  // namespace tern::cluster
