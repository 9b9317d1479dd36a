// The order book as a whole cluster member. `./dev example` runs three of them.
//
//   example_order_book_member --data DIR --members localhost:9000 --http localhost:8081
//   curl -d 'ada buy 100 at 250' localhost:8081/v1/call

#include "examples/order_book.hpp"
#include "tern/node/run_member.hpp"

int main(int argc, char** argv) { return tern::node::run_member<example::OrderBook>(argc, argv); }
