#include "tern/node/remembered_guards.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::node {
namespace {

using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

/// Returns the properties of a start with `given`, after one with `earlier`.
Properties restart_with(std::string_view earlier, std::string_view given = "") {
    Properties first;
    first.set_from_text(earlier, "earlier");
    Properties next;
    next.set_from_text(given, "given");
    recall_guards(format_guards(first), "guards.conf", next);
    return next;
}

TEST(RememberedGuards, LastUntilAStartGivesAnotherValue) {
    const auto* const guards =
        "tern.cluster.event.readers=etl, bi\ntern.cluster.restart.needs.admission=on";
    EXPECT_EQ(restart_with(guards).find("tern.cluster.event.readers"), "etl, bi");
    const Properties changed = restart_with(guards, "TERN_CLUSTER_RESTART_NEEDS_ADMISSION=false");
    EXPECT_THAT(format_guards(changed), ::testing::Not(HasSubstr("admission")));
    EXPECT_THAT(format_guards(changed), HasSubstr("readers=etl, bi"));
}

TEST(RememberedGuards, DoNotIncludeWhatIsWeakerThanADefault) {
    for (const char* weak : {"aeron.archive.file.sync.level=0", "tern.cluster.join=false",
                             "tern.node.trusted.network=true\ntern.driver.certs=certs"})
        EXPECT_EQ(format_guards(restart_with(weak)), format_guards({})) << weak;
}

TEST(RememberedGuards, SurviveAnEditorButNoDamage) {
    Properties properties;
    recall_guards("\xEF\xBB\xBFtern.cluster.join = true \r\nversion=1 \r\n", "file", properties);
    EXPECT_TRUE(properties.get_bool("tern.cluster.join", false));
    EXPECT_THAT([&] { recall_guards("tern.cluster.join=true\n", "file", properties); },
                ThrowsMessage<ConfigurationError>(HasSubstr("file is damaged")));
    EXPECT_THAT([&] { recall_guards("tern.cluster.jion=true\nversion=1", "file", properties); },
                ThrowsMessage<ConfigurationError>(HasSubstr("file, line 1")));
}

}  // namespace
}  // namespace tern::node
