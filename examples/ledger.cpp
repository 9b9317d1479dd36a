// A cluster member that runs the ledger of ledger.hpp. It takes the flags of visitors_member.cpp.

#include "examples/ledger.hpp"

#include "tern/node/run_member.hpp"

int main(int argc, char** argv) { return tern::node::run_member<example::Ledger>(argc, argv); }
