#include "tern/cluster/service/delayed_commands.hpp"

#include <map>
#include <utility>
#include <vector>

#include "tern/cluster/client/packed.hpp"

namespace tern::cluster {
namespace {

class CommandsInMemory final : public DelayedCommands {
  public:
    std::int64_t add(Command command) override {
        commands_.emplace(++last_id_, std::move(command));
        return last_id_;
    }
    std::optional<Command> find(std::int64_t id) override {
        const auto found = commands_.find(id);
        return found != commands_.end() ? std::optional(found->second) : std::nullopt;
    }
    bool erase(std::int64_t id) override {
        auto node = commands_.extract(id);
        return node && erased_.insert(std::move(node)).inserted;
    }
    void settle(bool keeps_changes) override {
        if (!keeps_changes) {
            commands_.merge(erased_);
            last_id_ = settled_id_;
            commands_.erase(commands_.upper_bound(last_id_), commands_.end());
        }
        erased_.clear();
        settled_id_ = last_id_;
    }

    void save(FunctionRef<void(ConstBytes)> write) const override {
        if (last_id_ == 0) return;
        std::string record(kMark);
        append_packed(record, Header{kVersion, last_id_, commands_.size()});
        write(as_bytes(record));
        for (const auto& [id, command] : commands_) {
            record.clear();
            append_packed(record, id);
            append_packed(record, std::uint64_t{command.caller.size()});
            write(as_bytes(record.append(command.caller).append(command.request)));
        }
    }
    bool load(ConstBytes record) override {
        PackedReader reader(record, "a delayed command in the snapshot");
        if (unread_ > 0) {
            --unread_;
            const auto id = reader.value<std::int64_t>();
            reader.require(id > 0 && id <= last_id_, "its id is out of range");
            Command& command = commands_[id];
            command.caller = as_text(reader.bytes(reader.value<std::uint64_t>()));
            command.request = as_text(reader.rest());
            return true;
        }
        if (last_id_ != 0 || !as_text(record).starts_with(kMark)) return false;
        static_cast<void>(reader.bytes(kMark.size()));
        const auto header = reader.value<Header>();
        reader.require(header.version == kVersion, "a later release of Tern has written it");
        reader.require(header.last_id > 0 && header.last_id < kMaxId, "its id is out of range");
        settled_id_ = last_id_ = header.last_id;
        unread_ = header.count;
        return true;
    }

  private:
    static constexpr std::string_view kMark = "\xF7LATER\x9C\x9C";
    static constexpr std::uint64_t kVersion = 1;
    struct Header {
        std::uint64_t version;
        std::int64_t last_id;
        std::uint64_t count;
    };

    std::map<std::int64_t, Command> commands_;
    std::map<std::int64_t, Command> erased_;  // since settle()
    std::int64_t last_id_ = 0;
    std::int64_t settled_id_ = 0;
    std::uint64_t unread_ = 0;
};

class CommandsInStore final : public DelayedCommands {
  public:
    explicit CommandsInStore(std::function<Store&()> store) : store_(std::move(store)) {}

    std::int64_t add(Command command) override {
        return table()
            .execute("INSERT INTO tern_delayed_commands VALUES (NULL, ?, ?, ?) RETURNING id",
                     as_bytes(command.request), as_bytes(command.caller), command.deadline_ns)
            .value()
            .integer();
    }
    std::optional<Command> find(std::int64_t id) override {
        const SqlResult found = table().execute(
            "SELECT request, caller, coalesce(deadline_ns, 0) FROM tern_delayed_commands WHERE id "
            "= ?",
            id);
        if (found.empty()) return std::nullopt;
        const SqlRow& row = found.rows.front();
        return Command{std::string(as_text(row[0].blob())), std::string(as_text(row[1].blob())),
                       row[2].integer()};
    }
    bool erase(std::int64_t id) override {
        return table().execute("DELETE FROM tern_delayed_commands WHERE id = ?", id).changes > 0;
    }

  private:
    /// The entry that has created the table may have been undone since. Its first version has no
    /// deadlines.
    Store& table() {
        Store& store = store_();
        store.execute(
            "CREATE TABLE IF NOT EXISTS tern_delayed_commands(id INTEGER PRIMARY KEY "
            "AUTOINCREMENT, request BLOB NOT NULL, caller BLOB NOT NULL, deadline_ns INTEGER)");
        if (store.execute("SELECT * FROM tern_delayed_commands LIMIT 0").columns->size() == 3)
            store.execute("ALTER TABLE tern_delayed_commands ADD COLUMN deadline_ns INTEGER");
        return store;
    }

    std::function<Store&()> store_;
};

}  // namespace

std::unique_ptr<DelayedCommands> DelayedCommands::in_memory() {
    return std::make_unique<CommandsInMemory>();
}

std::unique_ptr<DelayedCommands> DelayedCommands::in_store(std::function<Store&()> store) {
    return std::make_unique<CommandsInStore>(std::move(store));
}

}  // namespace tern::cluster
