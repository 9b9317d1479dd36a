#include "tern/base/properties.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

TEST(Properties, PropertyAndVariableAreTheSameSetting) {
    Properties properties;
    properties.set_from_environment({{"AERON_DIR", "/a"}, {"HOME", "/h"}});
    EXPECT_EQ(properties.get("aeron.dir", ""), "/a");
    properties.set_from_define("aeron.dir=/b");
    EXPECT_EQ(properties.get("AERON_DIR", ""), "/b");
    properties.set_from_text("aeron.dir: /c\n", "test");
    EXPECT_EQ(properties.get("aeron.dir", ""), "/c");
    EXPECT_FALSE(properties.find("home"));
}

TEST(Properties, ReadsFilesAsUpstreamDoes) {
    Properties properties;
    properties.set_from_text("# note\r\n! note\n\n  a.b = x y \nc\\\n  d:1\nempty=\n", "f");
    EXPECT_EQ(properties.find("a.b"), "x y ");
    EXPECT_EQ(properties.find("cd"), "1");
    EXPECT_FALSE(properties.find("empty"));
}

TEST(Properties, AByteOrderMarkDoesNotHideTheFirstSetting) {
    Properties properties;
    properties.set_from_text(
        "\xEF\xBB\xBF"
        "aeron.dir=/a\n",
        "f");
    EXPECT_EQ(properties.find("aeron.dir"), "/a");
}

TEST(Properties, ALastLineThatEndsWithABackslashCounts) {
    Properties properties;
    properties.set_from_text("aeron.threading.mode=SHARED\\", "f");
    EXPECT_EQ(properties.find("aeron.threading.mode"), "SHARED");
    properties.set_from_text("aeron.threading.mode=INVOKER\\\n# done\n", "f");
    EXPECT_EQ(properties.find("aeron.threading.mode"), "INVOKER");
}

TEST(Properties, ReadsWhatJavaWrites) {
    Properties properties;
    properties.set_from_text(
        "#Sun Dec 20 11:04:26 UTC 2026\n"
        "aeron.archive.control.channel=aeron\\:udp?endpoint\\=localhost\\:8010\n"
        "aeron.client.name=Andr\\u00E9 \\uD83D\\uDE00\n"
        "aeron.name\\ with\\ blanks=\\  x\\\\y\\tz\n",
        "f");
    EXPECT_EQ(properties.find("aeron.archive.control.channel"),
              "aeron:udp?endpoint=localhost:8010");
    EXPECT_EQ(properties.find("aeron.client.name"), "Andr\u00e9 \U0001F600");
    EXPECT_EQ(properties.find("aeron.name with blanks"), "  x\\y\tz");
}

TEST(Properties, ReadsWhatPeopleWrite) {
    Properties properties;
    properties.set_from_text(
        "aeron.dir /dev/shm/a b\raeron.mtu.length :  8k\r\n"
        "aeron.name.resolver.init.args=alpha,10.0.0.1,\\\n    # then:\n    10.0.0.2\n"
        "aeron.error.buffer.length=8m\\\n\naeron.client.name=me",
        "f");
    EXPECT_EQ(properties.find("aeron.dir"), "/dev/shm/a b");
    EXPECT_EQ(properties.find("aeron.mtu.length"), "8k");
    EXPECT_EQ(properties.find("aeron.name.resolver.init.args"), "alpha,10.0.0.1,10.0.0.2");
    EXPECT_EQ(properties.find("aeron.error.buffer.length"), "8m");
    EXPECT_EQ(properties.find("aeron.client.name"), "me");
}

TEST(Properties, TextThatIsNoUtf8IsLatin1) {
    Properties properties;
    properties.set_from_text("aeron.client.name=\xC3\xA9\naeron.dir=/tmp/caf\xE9\n", "f");
    EXPECT_EQ(properties.find("aeron.client.name"), "\u00e9");
    EXPECT_THAT(properties.warnings(), ElementsAre("f: line 2 is not UTF-8: read as ISO-8859-1"));
    EXPECT_EQ(properties.find("aeron.dir"), "/tmp/caf\u00e9");
    properties.set_from_text("aeron.dir=/tmp/caf\xC3\xA9\n", "f");
    EXPECT_EQ(properties.find("aeron.dir"), "/tmp/caf\u00e9");
}

std::string refusal_of(std::string_view text) {
    Properties properties;
    try {
        properties.set_from_text(text, "a.properties");
    } catch (const ConfigurationError& error) {
        return error.what();
    }
    return "accepted";
}

TEST(Properties, RefusesWhatIsNoPropertyFileAndSaysWhatToDo) {
    using std::string_view_literals::operator""sv;
    for (const std::string_view text : {"\xFF\xFE"
                                        "a\0=\0"
                                        "1\0"sv,
                                        "\xFE\xFF\0a\0=\0"
                                        "1"sv,
                                        "a\0=\0"sv}) {
        EXPECT_THAT(refusal_of(text),
                    testing::AllOf(HasSubstr("a.properties: the file is not UTF-8"),
                                   HasSubstr("Save it with UTF-8 encoding")));
    }
    EXPECT_EQ(refusal_of("# one\naeron.dir=\\u12G4\n"),
              "a.properties: line 2 malformed: expected four hexadecimal digits after \\u");
    EXPECT_EQ(refusal_of("=1\n"), "a.properties: line 1 malformed: expected name=value");
}

TEST(Properties, ALineThatIsNoSettingIsToldAndPassedOver) {
    Properties properties;
    properties.set_from_text("Settings of our driver\naeron.dir\naeron.mtu.length=8k\n", "f");
    EXPECT_THAT(properties.warnings(), ElementsAre("f: line 1 has no effect: expected name=value",
                                                   "f: line 2 has no effect: expected name=value"));
    EXPECT_EQ(properties.find("aeron.mtu.length"), "8k");
}

TEST(Properties, UpstreamsWordForNothingUnsets) {
    Properties properties;
    properties.set("aeron.dir", "/a");
    properties.set_from_define("aeron.dir=@null");
    EXPECT_FALSE(properties.find("aeron.dir"));
}

TEST(Properties, BlanksBehindAValueDoNoHarm) {
    Properties properties;
    properties.set_from_text("b=true \nn=12\t\ns=8k  \nd=5s \n", "f");
    EXPECT_TRUE(properties.get_bool("b", false));
    EXPECT_EQ(properties.get_int("n", 0), 12);
    EXPECT_EQ(properties.get_size("s", 0), 8192);
    EXPECT_EQ(properties.get_duration_ns("d", 0), 5'000'000'000);
    EXPECT_THAT(properties.warnings(), testing::IsEmpty());
}

TEST(Properties, ATruthThatIsNoneIsTheDefaultAndTold) {
    Properties properties;
    properties.set("b", "maybe");
    EXPECT_TRUE(properties.get_bool("b", true));
    EXPECT_FALSE(properties.get_bool("b", false));
    EXPECT_THAT(properties.warnings(), ElementsAre("b=maybe: expected true or false; using true",
                                                   "b=maybe: expected true or false; using false"));
    properties.set("b", "No");
    EXPECT_FALSE(properties.get_bool("b", true));
}

TEST(Properties, ARefusedValueNamesTheSettingAndWhatWasExpected) {
    Properties properties;
    properties.set("aeron.mtu.length", "lots");
    try {
        (void)properties.get_size("aeron.mtu.length", 0);
        FAIL() << "accepted";
    } catch (const ConfigurationError& error) {
        EXPECT_THAT(error.what(), HasSubstr("aeron.mtu.length=lots: expected a size"));
    }
    properties.set("n", "12");
    EXPECT_THROW((void)properties.get_int("n", 0, 0, 11), ConfigurationError);
    EXPECT_EQ(properties.get_int("n", 0, 0, 12), 12);
    properties.set("n", "-0x10");
    EXPECT_EQ(properties.get_int("n", 0), -16);
}

TEST(Properties, TellsWhatNobodyAskedFor) {
    Properties properties;
    properties.set("aeron.dir", "/a");
    properties.set("aeron.typo", "1");
    (void)properties.get("aeron.dir", "");
    EXPECT_THAT(properties.unused(), ElementsAre("aeron.typo"));
}

TEST(Properties, TellsWhatWasAskedForAndWhatWasTakenWithoutIt) {
    Properties properties;
    properties.set("AERON_TIMEOUT", "7s");
    (void)properties.find("aeron.timeout");
    (void)properties.get_duration_ns("aeron.timeout", 1'500'000'000);
    (void)properties.get_size("aeron.length", 65536);
    (void)properties.get_size("aeron.length", 1);
    const auto is = [](std::string_view name, std::string_view type, std::string_view fallback) {
        return testing::AllOf(testing::Field(&AskedSetting::name, name),
                              testing::Field(&AskedSetting::type, type),
                              testing::Field(&AskedSetting::fallback, fallback));
    };
    EXPECT_THAT(properties.asked(), ElementsAre(is("aeron.length", "size", "64k"),
                                                is("aeron.timeout", "time", "1500ms")));
}

TEST(TernSettings, ASafeguardIsReadAsMeantOrRefused) {
    Properties properties;
    for (const char* yes : {"True", "TRUE", "yes", "On"}) {
        properties.set("tern.cluster.join", yes);
        EXPECT_TRUE(properties.get_bool("tern.cluster.join", false)) << yes;
    }
    for (const char* unreadable : {"ture", "\"true\"", "true # always"}) {
        properties.set("tern.cluster.join", unreadable);
        EXPECT_THROW((void)properties.get_bool("tern.cluster.join", false), ConfigurationError);
    }
}

TEST(TernSettings, ADurationTakesLongUnitsAndWarnsWithoutOne) {
    Properties properties;
    const auto seconds = [&](const char* text) {
        properties.set("tern.interval", text);
        return properties.get_duration_ns("tern.interval", 0) / 1'000'000'000;
    };
    EXPECT_EQ(seconds("5min"), 300);
    EXPECT_EQ(seconds("2h"), 7'200);
    EXPECT_EQ(seconds("1d"), 86'400);
    EXPECT_TRUE(properties.warnings().empty());
    EXPECT_EQ(seconds("3600"), 0);
    EXPECT_EQ(properties.warnings().size(), 1U);
}

}  // namespace
}  // namespace tern
