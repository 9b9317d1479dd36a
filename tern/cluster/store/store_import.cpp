#include "tern/cluster/store/store_import.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <bit>
#include <string>
#include <vector>

#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/store/canonical_pages.hpp"
#include "tern/cluster/store/statement_text.hpp"
#include "tern/cluster/store/store_pages.hpp"

namespace tern::cluster {
namespace {

constexpr std::string_view kUsersTables =
    "SELECT name FROM pragma_table_list WHERE schema = 'main' AND type IN ('table', 'virtual') "
    "AND name NOT GLOB 'sqlite_*'";
constexpr std::string_view kOwnObjects =
    "SELECT name, sql, type = 'table' FROM sqlite_schema WHERE name GLOB '__tern_*' AND name NOT "
    "IN ('__tern_library', '__tern_backfills') AND sql IS NOT NULL ORDER BY type DESC";

/// The header must name pages of 4,096 bytes, a rollback journal, no auto-vacuum, and UTF-8.
bool has_layout_of_store(ConstBytes page) {
    const std::string_view header = as_text(page);
    using namespace std::string_view_literals;
    return header.starts_with("SQLite format 3\0\x10\0\1\1"sv) &&
           header.substr(52, 8) == "\0\0\0\0\0\0\0\1"sv;
}

/// Followers read the schema again only if its cookie has changed.
void replace_pages(const WorkingFile& from, WorkingFile& to, FunctionRef<void()> progress) try {
    constexpr std::size_t kCookieOffset = 40;
    StorePage page;
    to.read_page_or_zeros(0, page);
    const auto cookie = std::byteswap(load<std::uint32_t>(&page[kCookieOffset]));
    const auto count = std::max(from.size(), to.size()) / WorkingFile::kPageLength;
    for (std::uint32_t number = 0; number < count; ++number) {
        from.read_page_or_zeros(number, page);
        if (number == 0) {
            clear_own_counters(page);
            store(&page[kCookieOffset], std::byteswap(cookie + 1));
        }
        to.write(number * WorkingFile::kPageLength, page);
        progress();
    }
} catch (const std::exception& error) {
    throw AgentTermination(
        fmt::format("an import has failed while it replaced the store's pages: {}. Check this "
                    "member's disk, and restart it",
                    error.what()),
        false);
}

}  // namespace

StoreImport::StoreImport(const StorePlace& place)
    : place_{.storage = place.storage,
             .path = place.path,
             .cache_length = std::min<std::int64_t>(place.cache_length, 8 << 20)},
      directory_(place.cluster_directory) {}

bool StoreImport::take(ConstBytes request, Database& store, FunctionRef<void()> progress) {
    if (request.size() <= sizeof(ImportPart)) throw Refusal("the part is malformed");
    const auto part = load<ImportPart>(request.data());
    if (part.offset != 0 && (!received_ || part.id != first_.id))
        throw Refusal("the leader has changed, or another import has begun");
    try {
        add(part, request.subspan(sizeof part), store);
        if (received_->pages().file().size() < first_.file_length) return false;
        received_->replicate_changes();
        check_tables(store);
        read_deadlines();
        copy_own_tables(store, progress);
    } catch (const std::exception& error) {
        received_.reset();
        // Whatever has ended the store itself is thrown again by its next statement.
        static_cast<void>(store.pages());
        throw Refusal(error.what());
    }
    replace_pages(received_->pages().file(), store.pages().file(), progress);
    store.forget_pages(/*is_replaced=*/true);
    received_.reset();
    return true;
}

void StoreImport::add(const ImportPart& part, ConstBytes pages, Database& store) {
    if (pages.size() % kStorePageLength != 0) throw Error("the part is malformed");
    if (part.offset == 0) {
        first_ = part;
        received_.reset();
        if (!has_layout_of_store(pages)) throw Error("the file is no SQLite database for a store");
        check_tables(store);
        // It is in the log twice, and in two working files and a checkpoint.
        if (place_.storage != nullptr &&
            place_.storage->free_space(directory_) / 5 < part.file_length)
            throw Error("the leader needs free disk space for five times the file");
        received_ = make_database(place_);
    }
    if (part.offset != received_->pages().file().size()) throw Error("a part is missing");
    received_->load(pages);
}

void StoreImport::check_tables(Database& store) {
    if (first_.replaces_rows != 0) return;
    const SqlResult imported = received_ ? received_->execute(kUsersTables) : SqlResult{};
    for (const SqlRow& table : store.execute(kUsersTables)) {
        const std::string name = quote_sql_name(table[0].text());
        if (!store.execute(fmt::format("SELECT 1 FROM {} LIMIT 1", name)).empty()) {
            throw Error(fmt::format(
                "the store's table {} has rows. Pass --replace to delete all that the store has",
                name));
        }
        if (received_ && std::ranges::count(imported, table) == 0 &&
            table[0].text() != "tern_delayed_commands") {
            throw Error(fmt::format(
                "the file lacks the store's table {}. Add it, or pass --replace to drop it", name));
        }
    }
}

void StoreImport::read_deadlines() {
    deadlines_ = {};
    const SqlResult columns =
        received_->execute("SELECT name FROM pragma_table_info('tern_delayed_commands')");
    if (columns.empty()) return;
    SqlExecutor& file = received_->own_tables();
    deadlines_ = file.execute(
        fmt::format("SELECT id, {} FROM tern_delayed_commands",
                    columns.rows.size() > 3 ? "CAST(deadline_ns AS INTEGER)" : "NULL"));
    for (const SqlRow& row : deadlines_) {
        if (!row[1].is_null()) continue;
        throw Error(fmt::format(
            "the delayed command {} in the file's table tern_delayed_commands has no deadline_ns. "
            "Set that column, or delete the row",
            row[0].integer()));
    }
}

/// They hold the older keys and events. An export has them too, but those are another cluster's.
void StoreImport::copy_own_tables(Database& store, FunctionRef<void()> progress) {
    SqlExecutor& target = received_->own_tables();
    for (const SqlRow& table : target.execute(
             "SELECT name FROM sqlite_schema WHERE type = 'table' AND name GLOB '__tern_*'"))
        target.execute("DROP TABLE " + quote_sql_name(table[0].text()));
    target.execute("BEGIN");
    for (const SqlRow& object : store.own_tables().execute(kOwnObjects)) {
        target.execute(object[1].text());
        if (object[2].integer() == 0) continue;
        const std::string name = object[0].text();
        const auto select =
            fmt::format("SELECT rowid, * FROM {} WHERE rowid > ? ORDER BY rowid LIMIT 8", name);
        std::string insert;
        SqlResult rows = store.own_tables().execute(select, INT64_MIN);
        for (; !rows.empty(); rows = store.own_tables().execute(select, rows.rows.back()[0])) {
            for (const SqlRow& row : rows) {
                const std::vector<SqlParameter> values(row.begin() + 1, row.end());
                if (insert.empty())
                    insert = fmt::format("INSERT INTO {} VALUES ({})", name,
                                         fmt::join(std::string(values.size(), '?'), ","));
                target.execute_with(insert, values);
            }
            progress();
        }
    }
    target.execute("COMMIT");
}

}  // namespace tern::cluster
