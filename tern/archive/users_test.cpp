// Users, secrets and rights from a file: what is taken, what is refused and how it is said.
#include "tern/archive/users.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tern/archive/test_support.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::archive {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr std::string_view kFile =
    "# who may do what\n"
    "\n"
    "dashboard\t3xgA8k:Qz0 read\n"
    "  ingest Lk29smXc   record,read\r\n"
    "mirror Pw81 replicate\n"
    "keeper Zm55 manage\n"
    "admin Qx00 all";

std::string refusal(std::string_view text) {
    try {
        (void)Users::parse(text, "users.txt");
    } catch (const ConfigurationError& error) {
        return error.what();
    }
    return "taken";
}

TEST(Users, AreWhoTheirNameAndSecretSay) {
    const Users users = Users::parse(kFile, "users.txt");
    const auto who = [&](std::string_view credentials) {
        const std::string* name = users.authenticate(as_bytes(credentials));
        return name == nullptr ? "nobody" : *name;
    };
    EXPECT_EQ(who("dashboard:3xgA8k:Qz0"), "dashboard") << "a secret may have a colon";
    EXPECT_EQ(who("ingest:Lk29smXc"), "ingest");
    EXPECT_EQ(who("admin:Qx00"), "admin") << "the last line needs no end";
    for (const char* wrong : {"", ":", "admin", "admin:", "admin:Qx0", "admin:Qx000",
                              "admin:Qx00admin:Qx00", "Admin:Qx00", "admin:qx00", "admin:Lk29smXc",
                              "ingest:Qx00", ":Qx00", "#", "ingest:Lk29smXc\r"}) {
        EXPECT_EQ(who(wrong), "nobody") << wrong;
    }
}

TEST(Users, MayHaveAHashInPlaceOfTheirSecret) {
    const std::string hash =
        "sha256:c0cd05ab6dcc10a308465bfbf8d06b85337056508ffe29708aa26f31316d7bea";
    const Users users = Users::parse("shop " + hash + " read", "users.txt");
    EXPECT_NE(users.authenticate(as_bytes("shop:s1")), nullptr);
    EXPECT_EQ(users.authenticate(as_bytes("shop:" + hash)), nullptr);
    EXPECT_THAT(refusal("shop " + hash + "0 read"), HasSubstr("64 hexadecimal digits"));
}

TEST(Users, MayDoWhatTheirRightsSay) {
    const Users users = Users::parse(kFile, "users.txt");
    struct Expected {
        const char* user;
        std::vector<int> actions;  // template ids of chapter 41 ARC-4.3
    };
    const std::vector<int> everyone{61, 68};
    const std::vector<int> read{6, 7, 8, 9, 10, 12, 15, 16, 17, 18, 19, 52, 67, 105};
    const std::vector<int> record{4, 5, 11, 14, 63, 64, 65};
    const std::vector<int> replicate{50, 51, 62, 66};
    const std::vector<int> manage{13, 53, 54, 55, 56, 57, 104, 107};
    const auto may = [&](std::string_view user, int action) {
        return users.is_authorised(action, as_bytes(user));
    };
    for (int action = -1; action < 300; ++action) {
        const auto in = [action](const std::vector<int>& actions) {
            return std::ranges::find(actions, action) != actions.end();
        };
        EXPECT_EQ(may("dashboard", action), in(everyone) || in(read)) << action;
        EXPECT_EQ(may("ingest", action), in(everyone) || in(read) || in(record)) << action;
        EXPECT_EQ(may("mirror", action), in(everyone) || in(replicate)) << action;
        EXPECT_EQ(may("keeper", action), in(everyone) || in(manage)) << action;
        EXPECT_EQ(may("admin", action),
                  in(everyone) || in(read) || in(record) || in(replicate) || in(manage))
            << action;
        EXPECT_FALSE(may("", action)) << "before authentication";
        EXPECT_FALSE(may("stranger", action));
    }
}

TEST(Users, AMalformedFileIsRefusedByLineAndWithoutASecret) {
    EXPECT_THAT(refusal("a s3cret\n"), HasSubstr("users.txt, line 1: expected a name, a secret"));
    EXPECT_THAT(refusal("# x\n\nalice\n"), HasSubstr("users.txt, line 3: expected a name"));
    EXPECT_THAT(refusal("a b all\na c read\n"), HasSubstr("line 2: duplicate user name"));
    EXPECT_THAT(refusal("a:b c read\n"), HasSubstr("line 1: a name must not contain ':'"));
    EXPECT_THAT(refusal("a b read, record\n"), HasSubstr("line 1: expected a name"));
    for (const char* rights : {"s3cret", "read,", ",read", "read,,record", "READ", "write"}) {
        const std::string text = refusal(fmt::format("ok t0pten read\nbob r1ght {}\n", rights));
        EXPECT_THAT(text, HasSubstr("line 2: the third field must be a comma-separated list"));
        EXPECT_THAT(text, Not(testing::AnyOf(HasSubstr("s3cret"), HasSubstr("r1ght"),
                                             HasSubstr("t0pten"))));
    }
    EXPECT_THAT(refusal(std::string(257, 'n') + " s all"), HasSubstr("more than 256 bytes"));
    EXPECT_EQ(refusal(std::string(256, 'n') + " s all"), "taken");
    EXPECT_THAT(refusal("# nobody\n"), HasSubstr("users.txt: the file lists no users"));
}

TEST(Users, KeepOnlyWhatAFaultyFileStillGivesThem) {
    Users users = Users::parse(kFile, "users.txt");
    users.restrict_to(
        "dashboard 3xgA8k:Qz0 read\n"
        "ingest Lk29smXc all\n"
        "mirror Pw81 replicate\n"
        "mirror revoked\n"
        "keeper other manage\n"
        "new Ab12 read\n",
        Users::kArchiveRights);
    EXPECT_NE(users.authenticate(as_bytes("dashboard:3xgA8k:Qz0")), nullptr);
    for (const char* refused : {"ingest:Lk29smXc", "mirror:Pw81", "keeper:Zm55", "keeper:other",
                                "admin:Qx00", "new:Ab12"}) {
        EXPECT_EQ(users.authenticate(as_bytes(refused)), nullptr) << refused;
    }
    EXPECT_EQ(users.rights_of("admin"), 0);
    EXPECT_TRUE(users.has_name("admin")) << "nobody else may take the name";
}

class UsersFile : public testing::Test {
  protected:
    void SetUp() override { write(kFile); }
    void write(std::string_view text) {
        platform_.storage
            .create(path_, {.exclusive = false, .visibility = platform::Visibility::owner_only})
            ->write_at(0, as_bytes(text));
    }
    std::string refusal(const std::string& path) {
        try {
            (void)Users::load(path, platform_.storage);
        } catch (const ConfigurationError& error) {
            return error.what();
        }
        return "taken";
    }
    platform::Platform platform_ = platform::posix::make_platform();
    test::TemporaryDirectory directory_;
    std::string path_ = directory_.path() + "/users";
};

TEST_F(UsersFile, IsItsOwnersAlone) {
    EXPECT_EQ(refusal(path_), "taken");
    for (const unsigned mode : {0644U, 0640U, 0604U, 0610U, 0601U, 0620U, 0602U, 0666U}) {
        ASSERT_EQ(::chmod(path_.c_str(), mode), 0);
        EXPECT_THAT(refusal(path_), HasSubstr(fmt::format("(mode {:04o})", mode)));
    }
    for (const unsigned mode : {0600U, 0400U, 0700U}) {
        ASSERT_EQ(::chmod(path_.c_str(), mode), 0);
        EXPECT_EQ(refusal(path_), "taken");
    }
    if (::geteuid() != 0) GTEST_SKIP() << "only root can give a file away";
    ASSERT_EQ(::chown(path_.c_str(), 12'345, 0), 0);
    EXPECT_THAT(refusal(path_), HasSubstr("is not owned by the user"));
}

TEST_F(UsersFile, IsAFile) {
    EXPECT_THAT(refusal(directory_.path()), HasSubstr("not a regular file"));
    EXPECT_THAT(refusal(path_ + "x"), HasSubstr("tern.archive.auth.file=" + path_ + "x: open"));
    write("a b all\nc d\n");
    EXPECT_THAT(refusal(path_), HasSubstr(path_ + ", line 2: "));
    platform_.storage.open(path_, platform::Access::read_write)
        ->truncate(Users::kMaxFileLength + 1);
    EXPECT_THAT(refusal(path_), HasSubstr("longer than"));
}

}  // namespace
}  // namespace tern::archive
