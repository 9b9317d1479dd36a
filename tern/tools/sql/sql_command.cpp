// tern sql: runs statements on the built-in service `sql`.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>

#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/store/statement_text.hpp"
#include "tern/cluster/store/store_query.hpp"
#include "tern/node/event_text.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/clients/calling_client.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/sql/sql_arguments.hpp"
#include "tern/tools/sql/sql_request.hpp"
#include "tern/tools/user_data.hpp"

namespace tern::tools {
namespace {

struct SqlOptions {
    ServiceOptions service;
    std::optional<std::string> statement;
    std::optional<std::string> file;
    std::vector<std::string> arguments;
    bool reads_store = false;
};

/// Each statement is a query of its own.
class RemoteStore final : public cluster::Store {
  public:
    explicit RemoteStore(cluster::ExactlyOnceClient& client) : client_(client) {}

    cluster::SqlResult execute_with(std::string_view sql,
                                    std::span<const cluster::SqlParameter> parameters) override {
        const std::string request = cluster::encode_store_query(sql, parameters);
        try {
            return cluster::decode_store_result(as_bytes(
                client_.read({.kind = cluster::QueryKind::store, .request = as_bytes(request)})
                    .reply));
        } catch (const cluster::QueryError& error) {
            if (error.status() != cluster::QueryStatus::refused) throw;
            throw cluster::SqlError(std::string(error.reply()));
        }
    }
    void roll_back() override {}
    void check_constraints() override {}
    [[nodiscard]] bool is_replicating_changes() const noexcept override { return true; }

  private:
    cluster::ExactlyOnceClient& client_;
};

/// The path `-` is the standard input.
std::string read_sql_file(const std::string& path) {
    constexpr std::size_t kMaxMessageLength = 16 << 20;
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(
        path == "-" ? nullptr : std::fopen(path.c_str(), "rbe"), std::fclose);
    std::FILE* const file = path == "-" ? stdin : opened.get();
    std::string text(kMaxMessageLength + 1, '\0');
    if (file != nullptr) text.resize(std::fread(text.data(), 1, text.size(), file));
    if (file == nullptr || std::ferror(file) != 0) {
        throw ConfigurationError(fmt::format("cannot read {}: {}", printable(path),
                                             std::generic_category().message(errno)));
    }
    if (text.size() > kMaxMessageLength) {
        throw ConfigurationError(
            "the SQL is longer than any request can be (16 MiB). Load it with `tern store import`");
    }
    if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);
    return text;
}

/// Returns the options with the SQL in `statement`, wherever it comes from.
SqlOptions with_sql_text(SqlOptions options) {
    if (!options.statement && !options.file)
        throw ConfigurationError("give the SQL, or --file, or - for the standard input");
    if (options.file && options.statement)
        options.arguments.insert(options.arguments.begin(), *options.statement);
    if (options.file || options.statement == "-")
        options.statement = read_sql_file(options.file.value_or("-"));
    return options;
}

bool only_selects(std::string_view sql) {
    for (cluster::SqlScript script(sql); const auto statement = script.next();) {
        if (!cluster::sql_starts_with(statement->text, "select")) return false;
    }
    return true;
}

std::string make_sql_request(const SqlOptions& options) {
    if (!node::is_valid_utf8(*options.statement) ||
        !std::ranges::all_of(options.arguments, node::is_valid_utf8)) {
        throw ConfigurationError(
            "the statement and its arguments must be UTF-8. Write other bytes as a blob, such as "
            "x'00ff'");
    }
    if (options.arguments.empty()) return *options.statement;
    return nlohmann::json{{"sql", *options.statement},
                          {"args", type_sql_arguments(*options.statement, options.arguments)}}
        .dump();
}

std::string read_any_store(cluster::ExactlyOnceClient& client, std::string_view request) try {
    RemoteStore store(client);
    return run_sql_request(store, request);
} catch (const cluster::Refusal& refusal) {
    return std::string(refusal.reply());
}

std::string send_sql_request(const SqlOptions& options) {
    const std::string request = make_sql_request(options);
    auto& stop = platform::posix::ShutdownSignal::of_process();
    ServiceOptions service = options.service;
    service.request_length = request.size();
    service.reply_length = kMaxSqlReplyLength;
    CallingClient client(service, [&] { return !stop.is_raised(); });
    if (options.reads_store) return read_any_store(client.cluster(), request);
    if (only_selects(*options.statement) && request.size() <= cluster::kMaxQueryLength) {
        try {
            return client.cluster().query(request);
        } catch (const cluster::QueryError& error) {
            if (error.status() != cluster::QueryStatus::refused) throw;
            return std::string(error.reply());
        }
    }
    try {
        return client.cluster().call(request);
    } catch (const cluster::CallError& error) {
        if (error.refusal() == cluster::CallRefusal::by_service) return std::string(error.reply());
        if (error.status() == cluster::CallStatus::outcome_unknown) throw Unconfirmed(error.what());
        if (error.status() != cluster::CallStatus::failed) throw;
        throw Error(
            "the request has failed and was undone. Run `tern errors` on a member for the cause");
    } catch (const Error& error) {
        if (!stop.is_raised()) throw;
        throw Unconfirmed("interrupted, so the statement may or may not have been applied");
    }
}

std::string sql_line(const nlohmann::json& values) {
    std::vector<std::string> cells;
    for (const auto& value : values) {
        if (value.is_object()) {
            cells.push_back(fmt::format("x'{}'", printable(value.at("hex").get<std::string>())));
        } else if (value.is_string()) {
            cells.push_back(data_text(value.get<std::string>()));
        } else {
            cells.push_back(value.is_null() ? "NULL" : value.dump());
        }
    }
    return fmt::format("{}\n", fmt::join(cells, "\t"));
}

int run_sql(const SqlOptions& options) try {
    const std::string text = send_sql_request(with_sql_text(options));
    const auto reply = nlohmann::json::parse(text);
    std::string output;
    for (const auto& result : reply.contains("error") ? nlohmann::json() : reply.at("results")) {
        if (const auto& columns = result.at("columns"); !columns.empty()) {
            output += sql_line(columns);
        } else {
            const auto changes = result.at("changes").get<std::int64_t>();
            output += fmt::format("{} {} changed\n", changes, changes == 1 ? "row" : "rows");
        }
        for (const auto& row : result.at("rows")) output += sql_line(row);
    }
    if (!write_text(stdout, options.service.json ? escaped_json(text) + "\n" : output))
        throw Error("the request was answered, but the reply could not be written");
    if (reply.contains("error"))
        throw Error(printable(reply["error"].get<std::string>()) + ". Nothing was changed");
    return kExitSuccess;
} catch (const nlohmann::json::exception&) {
    throw Error("the reply is not an SQL result; check that the cluster runs the `sql` service");
}

}  // namespace

void add_sql_command(Command& tern) {
    auto options = std::make_shared<SqlOptions>();
    Command command = tern.add_command("sql", "Run statements on the built-in `sql` service");
    command.add_option("SQL", options->statement,
                       "Statements, a request in JSON, or - for the standard input");
    command.add_option("ARGUMENT", options->arguments, "A value for each ? in the statement");
    command.add_option("--file", options->file, "Read the SQL from this file");
    command.add_flag("--store", options->reads_store,
                     "Read the store of any service, at a follower. It needs an operator");
    add_service_options(command, options->service);
    command.footer(fmt::format(
        "For a cluster whose nodes run `tern node --service sql`. It prints the rows with tabs\n"
        "between their values, and escapes backslashes and control characters. Several statements\n"
        "are one transaction.\n\n"
        "An argument such as 42 or -1.5 is a number. Any other is a text, also 007, 1.50 and 1e3.\n"
        "To choose, write CAST(? AS TEXT) or CAST(? AS NUMERIC). Put -- before arguments that\n"
        "may begin with a dash.\n\n"
        "Examples:\n"
        "  tern sql 'CREATE TABLE people(name TEXT, born INTEGER)'\n"
        "  tern sql 'INSERT INTO people VALUES (?, ?)' Ada 1815\n"
        "  tern sql 'SELECT * FROM people ORDER BY born' --json\n"
        "  tern sql --file schema.sql\n"
        "  tern sql --store 'SELECT count(*) FROM accounts'\n\n"
        "{}\n\n"
        "Exit codes: 0 success, 1 failure, 2 usage error, 4 unconfirmed: the statement\n"
        "was sent and may or may not have been applied.",
        kServiceClientHelp));
    command.run_for_code([options] { return run_confirmed([&] { return run_sql(*options); }); });
}

}  // namespace tern::tools
