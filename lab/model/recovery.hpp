#pragma once
// How a member of the model recovers from a lost disk, by the production rules of admission.

#include "lab/model/world.hpp"

namespace tern::model {

/// The recovering member gets the status of one other, and is admitted if it has heard enough. It
/// asks one member in each step, so the replies that it holds may be out of date.
void ask(const Options& options, World& world, int self, int other);

/// The recovering member becomes a voter at the earliest moment that the rules allow.
void end_recovery(const Options& options, World& world);

}  // namespace tern::model
