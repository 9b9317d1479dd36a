// What a person sees of a table, at the two sizes that terminals mostly have, and does with keys.

#include "tern/tools/watch/watch_view.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/tools/watch/screen_text.hpp"
#include "tern/tools/watch/watch_screen.hpp"

namespace tern::tools {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

constexpr ScreenSize kSmall{80, 24};
constexpr ScreenSize kLarge{200, 50};

WatchTable table_of(std::vector<WatchRow> rows) {
    return {.name = "streams",
            .place = "/dev/shm/aeron-somebody",
            .state = "driver alive",
            .columns = {{"BYTES/S", ColumnKind::number},
                        {"POSITION", ColumnKind::number, 2},
                        {"SESSION", ColumnKind::id, 1},
                        {"CHANNEL", ColumnKind::text}},
            .rate_column = 0,
            .rows = std::move(rows),
            .nothing = "no streams"};
}

WatchRow row_of(const std::string& channel, std::int64_t position, std::int64_t session = 1) {
    return {.key = channel, .value = position, .cells = {"", position, session, channel}};
}

/// "channel 0", "channel 1", ... of positions that grow with them.
std::vector<WatchRow> many(int count) {
    std::vector<WatchRow> rows;
    rows.reserve(static_cast<std::size_t>(count));
    for (int i = 0; i < count; ++i)
        rows.push_back(row_of(fmt::format("channel {}", i), i, 1000 - i));
    return rows;
}

std::vector<std::string> texts(const std::vector<ScreenLine>& lines) {
    std::vector<std::string> texts;
    texts.reserve(lines.size());
    for (const ScreenLine& line : lines) texts.push_back(line.text);
    return texts;
}

/// The last column of the rows that are on the screen.
std::vector<std::string> channels(WatchView& view, ScreenSize size = kSmall) {
    std::vector<std::string> channels;
    for (const std::string& line : texts(view.lines(size))) {
        const std::size_t at = line.find("channel ");
        if (at != std::string::npos) channels.push_back(line.substr(at + 8));
    }
    return channels;
}

WatchView view_of(WatchTable table, WatchOptions options = {}) {
    WatchView view(std::move(options));
    view.show(std::move(table), 0);
    return view;
}

class BothSizes : public ::testing::TestWithParam<ScreenSize> {};

TEST_P(BothSizes, EachLineOfTheScreenHasItsUse) {
    WatchView view = view_of(table_of(many(100)));
    const auto lines = texts(view.lines(GetParam()));
    ASSERT_EQ(lines.size(), GetParam().rows);
    EXPECT_THAT(lines[0], AllOf(StartsWith("tern streams  /dev/shm/aeron-somebody  "),
                                EndsWith("  driver alive")));
    EXPECT_THAT(lines[1], AllOf(HasSubstr("BYTES/S"), HasSubstr("POSITION"), HasSubstr("CHANNEL")));
    EXPECT_THAT(lines[2], HasSubstr("channel 0"));
    EXPECT_THAT(lines[GetParam().rows - 2],
                HasSubstr(fmt::format("channel {}", GetParam().rows - 4)));
    EXPECT_THAT(lines.back(), AllOf(HasSubstr("PgUp"), HasSubstr("/ filter"), HasSubstr("s sort"),
                                    HasSubstr("r reverse"), HasSubstr("q quit"),
                                    EndsWith(fmt::format("1-{} of 100", GetParam().rows - 3))));
    for (const std::string& line : lines) EXPECT_LE(cells_of(line), GetParam().columns);
}

TEST_P(BothSizes, TextOfOthersCannotBreakTheScreen) {
    const std::string wide = "日本語の長い名前";
    WatchTable table =
        table_of({row_of("\x1b[2J\n\r\x07 bell", 1), row_of("\xff\xfe\x80", 2),
                  row_of(std::string(5'000, 'x'), 3), row_of("\xe2\x80\xae turned", 4)});
    table.rows.push_back(row_of(fmt::format("{0}{0}{0}{0}{0}{0}{0}{0}{0}{0}{0}{0}{0}", wide), 5));
    table.place = "/tmp/\x1b]0;title\x07" + std::string(500, 'y');
    WatchView view = view_of(std::move(table));
    const auto lines = view.lines(GetParam());
    for (const ScreenLine& line : lines) {
        EXPECT_LE(cells_of(line.text), GetParam().columns) << line.text;
        for (const char c : line.text) {
            EXPECT_TRUE(static_cast<unsigned char>(c) >= ' ' && c != 0x7f) << line.text;
        }
    }
    EXPECT_THAT(lines[0].text, EndsWith("driver alive"));
    EXPECT_THAT(lines[2].text, HasSubstr(R"(\x1b[2J\n\r\x07 bell)"));
    EXPECT_THAT(lines[3].text, HasSubstr(R"(\xff\xfe\x80)"));
    EXPECT_THAT(lines[4].text, EndsWith("x…"));
    EXPECT_THAT(lines[5].text, HasSubstr(R"(\u202e turned)"));
    EXPECT_THAT(lines[6].text, HasSubstr(wide));
}

INSTANTIATE_TEST_SUITE_P(Terminals, BothSizes, ::testing::Values(kSmall, kLarge),
                         [](const auto& size) {
                             return fmt::format("{}x{}", size.param.columns, size.param.rows);
                         });

TEST(WatchView, TinyScreensShowWhatFits) {
    WatchView view = view_of(table_of(many(5)));
    for (std::size_t columns = 0; columns < 40; ++columns) {
        for (std::size_t rows = 0; rows < 6; ++rows) {
            const auto lines = view.lines({columns, rows});
            EXPECT_EQ(lines.size(), rows);
            for (const ScreenLine& line : lines) EXPECT_LE(cells_of(line.text), columns);
        }
    }
}

TEST(WatchView, ColumnsThatDoNotFitAreLeftOutUnlessSortedBy) {
    WatchView view = view_of(table_of({row_of("channel", INT64_MAX, 77)}));
    const auto heads = [&](std::size_t columns) { return view.lines({columns, 24})[1].text; };
    EXPECT_THAT(heads(80), AllOf(HasSubstr("POSITION"), HasSubstr("SESSION")));
    EXPECT_THAT(heads(60), AllOf(Not(HasSubstr("POSITION")), HasSubstr("SESSION")));
    EXPECT_THAT(heads(40), AllOf(Not(HasSubstr("SESSION")), HasSubstr("BYTES/S")));
    EXPECT_TRUE(view.press("ss"));
    EXPECT_THAT(heads(60), HasSubstr("POSITION▼"));
}

TEST(WatchView, RatesAreOfTheRealTimeBetweenReadings) {
    WatchView view(WatchOptions{});
    const auto rate_after = [&](std::int64_t position, std::int64_t now_ns) {
        view.show(table_of({row_of("channel", position)}), now_ns);
        std::string first;
        std::istringstream(view.lines(kSmall)[2].text) >> first;
        return first;
    };
    const std::int64_t second = kNanosPerSecond;
    EXPECT_EQ(rate_after(1'000'000, 0), "1,000,000");  // the position: no rate yet
    EXPECT_EQ(rate_after(1'000'500, second / 4), "2,000");
    EXPECT_EQ(rate_after(1'002'500, second * 5 / 4), "2,000");
    EXPECT_EQ(rate_after(1'002'500, second * 11), "0");
    EXPECT_EQ(rate_after(1'002'504, second * 21), "0.4");
    EXPECT_EQ(rate_after(500, second * 22), "500");  // it fell: no count
    EXPECT_EQ(rate_after(600, second * 23), "600");
}

TEST(WatchView, AnotherDriversCountersAreNotComparedWithThese) {
    WatchView view(WatchOptions{});
    WatchTable table = table_of({row_of("channel", 9'000)});
    view.show(table, 0);
    table.origin = 7;
    table.rows[0].value = 100;
    view.show(table, kNanosPerSecond);
    table.rows[0].value = 200;
    view.show(table, 2 * kNanosPerSecond);
    EXPECT_THAT(view.lines(kSmall)[2].text, HasSubstr(" 100  "));
}

TEST(WatchView, TheMostInterestingComeFirst) {
    const auto reading = [](std::int64_t now) {
        auto rows = many(7);
        rows[1].interest = Interest::lonely;
        rows[2].value = now;  // moves
        rows[3].faults = 3;
        rows[4].interest = Interest::broken;
        rows[5].faults = now;  // loses more
        rows[6].value = 2 * now;
        return table_of(std::move(rows));
    };
    WatchView view(WatchOptions{});
    view.show(reading(1), 0);
    view.show(reading(2), kNanosPerSecond);
    EXPECT_THAT(channels(view), ElementsAre("4", "5", "3", "2", "6", "1", "0"));
    const auto lines = view.lines(kSmall);
    EXPECT_EQ(lines[2].style, ScreenStyle::trouble);
    EXPECT_EQ(lines[3].style, ScreenStyle::trouble);
    EXPECT_EQ(lines[4].style, ScreenStyle::plain);
    EXPECT_EQ(lines[7].style, ScreenStyle::lonely);
    view.show(reading(2), 60 * kNanosPerSecond);  // all has been still for long
    EXPECT_THAT(channels(view), ElementsAre("4", "3", "5", "1", "0", "2", "6"));
}

TEST(WatchView, KeysScroll) {
    WatchView view = view_of(table_of(many(100)));
    const auto first_after = [&](std::string_view typed) {
        EXPECT_TRUE(view.press(typed));
        return channels(view).front();
    };
    EXPECT_EQ(channels(view).size(), 21U);
    EXPECT_EQ(first_after("\x1b[B\x1b[B\x1b[B"), "3");
    EXPECT_EQ(first_after("\x1bOA"), "2");
    EXPECT_EQ(first_after("\x1b[6~"), "23");
    EXPECT_EQ(first_after("\x1b[5~"), "2");
    EXPECT_EQ(first_after("\x1b[F"), "79");
    EXPECT_EQ(first_after("\x1b[B\x1b[6~"), "79");
    EXPECT_THAT(view.lines(kSmall).back().text, EndsWith("80-100 of 100"));
    EXPECT_EQ(first_after("\x1b[H\x1b[5~\x1b[A"), "0");
    view.show(table_of(many(100)), kNanosPerSecond);
    EXPECT_EQ(first_after("\x1b[F"), "79");
    view.show(table_of(many(30)), 2 * kNanosPerSecond);  // fewer than it has scrolled past
    EXPECT_EQ(channels(view).front(), "9");
    EXPECT_TRUE(view.press("\x1b[C"));
    EXPECT_EQ(channels(view).size(), 0U);  // the last column moves to the left
    EXPECT_TRUE(view.press("\x1b[D"));
    EXPECT_EQ(channels(view).size(), 21U);
}

TEST(WatchView, KeysSortByEachColumnAndReverse) {
    WatchView view = view_of(table_of(many(3)));
    EXPECT_TRUE(view.press("ss"));
    EXPECT_THAT(channels(view), ElementsAre("2", "1", "0"));  // positions, the largest first
    EXPECT_THAT(view.lines(kSmall)[1].text, HasSubstr("POSITION▼"));
    EXPECT_TRUE(view.press("r"));
    EXPECT_THAT(channels(view), ElementsAre("0", "1", "2"));
    EXPECT_THAT(view.lines(kSmall)[1].text, HasSubstr("POSITION▲"));
    EXPECT_TRUE(view.press("rs"));
    EXPECT_THAT(channels(view), ElementsAre("2", "1", "0"));  // sessions, the smallest first
    EXPECT_TRUE(view.press("s"));
    EXPECT_THAT(channels(view), ElementsAre("0", "1", "2"));  // channels
    EXPECT_TRUE(view.press("s"));
    EXPECT_THAT(view.lines(kSmall)[1].text, Not(HasSubstr("▲")));
}

TEST(WatchView, AFilterIsTypedKeptAndCleared) {
    WatchView view = view_of(table_of(many(30)));
    EXPECT_TRUE(view.press("/CHANNEL 1"));
    EXPECT_EQ(channels(view).size(), 11U);
    EXPECT_THAT(view.lines(kSmall).back().text, StartsWith("/CHANNEL 1_"));
    EXPECT_TRUE(view.press("q\x7f\x7f"));  // text here, and taken back
    EXPECT_TRUE(view.press("2\r"));
    EXPECT_THAT(channels(view),
                ElementsAre("2", "20", "21", "22", "23", "24", "25", "26", "27", "28", "29"));
    EXPECT_THAT(view.lines(kSmall).back().text, HasSubstr("/ filter: CHANNEL 2"));
    EXPECT_TRUE(view.press("/é\x7f é"));
    EXPECT_THAT(view.lines(kSmall)[2].text, StartsWith("no rows contain \"CHANNEL 2 é\""));
    EXPECT_TRUE(view.press("\x1b"));
    EXPECT_EQ(channels(view).size(), 21U);
    EXPECT_FALSE(view.press("q"));
}

TEST(WatchView, OptionsSayHowItBegins) {
    WatchView view =
        view_of(table_of(many(30)), {.sort = "pos", .filter = "CHANNEL 2", .is_reversed = true});
    EXPECT_EQ(channels(view).size(), 11U);
    EXPECT_EQ(channels(view).front(), "2");
    try {
        view_of(table_of({}), {.sort = "colour", .filter = ""});
        FAIL() << "a column that there is not was taken";
    } catch (const ConfigurationError& error) {
        EXPECT_STREQ(error.what(),
                     "--sort colour: unknown column; the columns are: BYTES/S, POSITION, "
                     "SESSION, CHANNEL");
    }
}

TEST(WatchView, AFailureIsSaidWhereTheRowsWere) {
    WatchView view = view_of(table_of(many(30)));
    view.fail(
        "no media driver in /dev/shm/aeron-somebody: there is no cnc.dat. Start one with "
        "`tern driver`, or name the directory of one that runs with --dir or AERON_DIR",
        0);
    const auto lines = texts(view.lines(kSmall));
    EXPECT_THAT(lines[2], StartsWith("no media driver in "));
    EXPECT_THAT(lines[3], EndsWith("AERON_DIR"));
    EXPECT_TRUE(view.press("s/x\r\x1b[F"));
    view.show(table_of(many(2)), kNanosPerSecond);
    EXPECT_TRUE(view.press("/\x1b"));
    EXPECT_EQ(channels(view).size(), 2U);
    view.show(table_of({}), 2 * kNanosPerSecond);
    EXPECT_EQ(view.lines(kSmall)[2].text, "no streams");
}

TEST(WatchView, AFrameDrawsEachLineInItsPlace) {
    EXPECT_EQ(frame_of({{"ab", ScreenStyle::bar}, {"c", ScreenStyle::plain}}, 2),
              "\x1b[1;1H\x1b[7mab\x1b[0m\x1b[2;1H\x1b[0mc\x1b[0m\x1b[K");
}

TEST(WatchView, AnyKeysAndSizesAreTaken) {
    WatchView view = view_of(table_of(many(100)));
    std::uint64_t random = 42;
    const auto draw = [&](std::uint64_t bound) {
        random = random * 6364136223846793005ULL + 1442695040888963407ULL;
        return (random >> 33) % bound;
    };
    for (int round = 0; round < 500; ++round) {
        std::string typed;
        for (std::uint64_t i = draw(6); i > 0; --i) {
            typed += "\x1b[O~ABCDFH5678/sr\r\x7f\xe9\x80;?"[draw(24)];
        }
        (void)view.press(typed);
        const ScreenSize size{draw(120), draw(40)};
        ASSERT_EQ(view.lines(size).size(), size.rows);
    }
}

TEST(ScreenText, WidthsAreThoseOfTheScreen) {
    EXPECT_EQ(cells_of("Grüße"), 5U);
    EXPECT_EQ(cells_of("日本"), 4U);
    EXPECT_EQ(to_width("日本", 5), "日本 ");
    EXPECT_EQ(to_width("日本", 3), "日…");
    EXPECT_EQ(to_width("日本", 2), "… ");  // half of a character is none
    EXPECT_EQ(to_width("12", 4, true), "  12");
    EXPECT_EQ(cut_to("0123456789", 5, 2), "2345…");
    EXPECT_EQ(cut_to("0123456789", 5, 20), "");
    EXPECT_EQ(end_of("/dev/shm/aeron", 6), "…aeron");
    EXPECT_EQ(on_screen("say \"C:\\\"\t✓"), "say \"C:\\\"\\t✓");
    EXPECT_THAT(wrapped("one two threefour", 8), ElementsAre("one two", "threefou", "r"));
}

}  // namespace
}  // namespace tern::tools
