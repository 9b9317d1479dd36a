// The order book as a service beside its node. A plain client that has an order in the book is sent
// its trades as "* ...", which shows messages to clients other than the sender.
//
//   tern node --service none node.properties &           # on each member
//   example_order_book node.properties                   # beside each node
//   example_failover_client AERON_DIR ENDPOINTS ada      # then: buy 100 at 250

#include "examples/order_book.hpp"

#include <memory>

#include "tern/cluster/service/run_service.hpp"

int main(int argc, char** argv) {
    return tern::cluster::run_service(std::make_shared<example::OrderBook>(), argc, argv);
}
