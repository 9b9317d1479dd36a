#include "tern/tools/sql/sql_service.hpp"

#include "tern/cluster/service/state_machine.hpp"
#include "tern/node/builtin_services.hpp"
#include "tern/tools/sql/sql_request.hpp"

namespace tern::tools {
namespace {

class SqlService final : public cluster::StoredStateMachine {
  public:
    SqlService()
        : StoredStateMachine({"-- The callers create the tables."}, cluster::SqlLimits::strict) {
        enable_queries();
    }

    void on_message(cluster::ClientSession* sender, ConstBytes request) override {
        answer(sender, run_sql_request(store(), as_text(request)));
    }
    void on_query(std::string_view /*caller*/, ConstBytes request,
                  std::string& reply) const override {
        reply = run_sql_request(store(), as_text(request));
    }
    [[nodiscard]] bool reads_only_store() const override { return true; }
};

}  // namespace

std::unique_ptr<cluster::ClusteredService> make_named_service(std::string_view name) {
    if (name == "sql") return std::make_unique<SqlService>();
    return node::make_builtin_service(name);
}

}  // namespace tern::tools
