#include "tern/tools/sql/import_file.hpp"

#include <fmt/format.h>

#include "tern/cluster/store/sqlite_connection.hpp"
#include "tern/cluster/store/statement_text.hpp"

namespace tern::tools {
namespace {

using cluster::sqlite;
using cluster::SqliteConnection;
using cluster::SqliteStatement;

constexpr const char* kImportLayout =
    "PRAGMA page_size=4096; PRAGMA auto_vacuum=NONE; PRAGMA synchronous=OFF";

SqliteConnection open_for_import(const std::string& path, FunctionRef<bool()>& goes_on) {
    constexpr int kStepsPerCheck = 100'000;
    SqliteConnection connection(path.c_str(), nullptr);
    sqlite().progress_handler(
        connection.get(), kStepsPerCheck,
        [](void* check) { return (*static_cast<FunctionRef<bool()>*>(check))() ? 0 : 1; },
        &goes_on);
    return connection;
}

void run_dump(std::string_view text, const SqliteConnection& target, FunctionRef<bool()> goes_on) {
    if (text.contains('\0'))
        throw Error(
            "it is neither an SQLite file nor SQL in UTF-8. A compressed file must be unpacked");
    if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
    target.run_script(kImportLayout);
    target.run_script("PRAGMA journal_mode=MEMORY; PRAGMA foreign_keys=OFF");
    sqlite().limit(target.get(), SQLITE_LIMIT_ATTACHED, 0);
    for (cluster::SqlScript script(text); const auto statement = script.next();) {
        if (!goes_on()) throw Error("interrupted");
        cluster::at_line_of(text, statement->text, [&] {
            if (cluster::sql_starts_with(statement->text, "rollback"))
                throw cluster::SqlError("the dump says ROLLBACK, as one does that has met errors");
            target.run_script(std::string(statement->text));
        });
    }
    if (sqlite().get_autocommit(target.get()) == 0)
        throw Error("it has a BEGIN without a COMMIT, so it is probably incomplete");
    target.run_script("PRAGMA journal_mode=DELETE");
}

void check_import(const SqliteConnection& file) {
    if (SqliteStatement(file, "SELECT 1 FROM sqlite_schema").run({}, 1).empty())
        throw Error("it has no tables");
    if (SqliteStatement(file, "PRAGMA encoding").run().value().text() != "UTF-8")
        throw Error(
            "its texts are not in UTF-8. Import the output of `sqlite3 FILE .dump` instead");
    const auto violated = SqliteStatement(file, "PRAGMA foreign_key_check").run({}, 1);
    if (violated.empty()) return;
    throw Error(fmt::format(
        "a row of {} refers to a missing row of {}. `PRAGMA foreign_key_check` lists them all",
        violated.rows[0][0].text(), violated.rows[0][2].text()));
}

}  // namespace

void prepare_import(platform::Storage& storage, const std::string& source,
                    const std::string& target, FunctionRef<bool()> goes_on) {
    cluster::load_sqlite();
    if (storage.file_size(source) == 0) throw Error("it is empty, or it is not a regular file");
    const auto mapping = storage.open_mapped(source, platform::Access::read_only);
    const std::string_view text = as_text(mapping->bytes());
    if (text.starts_with(std::string_view("SQLite format 3\0", 16))) {
        // This copy is consistent while another program writes, and includes its write-ahead log.
        const SqliteConnection original = open_for_import(storage.absolute(source), goes_on);
        original.run_script("PRAGMA busy_timeout=5000");
        original.run_script(kImportLayout);
        const cluster::SqlParameter path{std::string_view(target)};
        SqliteStatement(original, "VACUUM INTO ?").run({&path, 1});
    } else {
        run_dump(text, open_for_import(target, goes_on), goes_on);
    }
    check_import(open_for_import(target, goes_on));
}

}  // namespace tern::tools
