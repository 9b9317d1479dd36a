#include "tern/platform/xdp/port_filter.hpp"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <linux/if_link.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <span>
#include <vector>

#include "tern/platform/xdp/libraries.hpp"
#include "tern/platform/xdp/packet.hpp"
#include "tern/platform/xdp/rights.hpp"

namespace tern::platform::xdp {
namespace {

/// What the kernel looks up: a port at an address.
struct PortKey {
    std::array<std::uint8_t, 16> address;  ///< IPv4: the first 4
    std::uint16_t port;                    ///< both in the network's order
    std::uint16_t ethernet_type;
};
constexpr int kKeyLength = sizeof(PortKey);
constexpr std::uint32_t kMaxQueues = 256;

PortKey key_of(const SocketAddress& address) noexcept {
    const bool is_ipv6 = address.family() == SocketAddress::Family::ipv6;
    return {address.bytes(), htons(address.port()), htons(is_ipv6 ? 0x86dd : 0x0800)};
}

/// Where the program goes on, from jumps that come before it.
struct Label {
    std::vector<std::size_t> jumps;
};

/// A program in the kernel's instructions (docs.kernel.org: BPF Instruction Set Architecture).
/// Written so because a compiler for them would be a second one that building Tern takes.
class Program {
  public:
    enum Register : std::uint8_t { r0, r1, r2, r3, r4, r5, r6, r7, r8, r9, r10 };
    enum Width : std::uint8_t { u32 = BPF_W, u16 = BPF_H, u8 = BPF_B };

    void load(Width width, Register to, Register from, int offset) {
        add(BPF_LDX | BPF_MEM | width, to, from, offset, 0);
    }
    void store(Register to, int offset, Register from) {
        add(BPF_STX | BPF_MEM | BPF_W, to, from, offset, 0);
    }
    void store(Register to, int offset, std::int32_t value) {
        add(BPF_ST | BPF_MEM | BPF_W, to, r0, offset, value);
    }
    void move(Register to, Register from) { add(BPF_ALU64 | BPF_MOV | BPF_X, to, from, 0, 0); }
    void move(Register to, std::int32_t value) {
        add(BPF_ALU64 | BPF_MOV | BPF_K, to, r0, 0, value);
    }
    void plus(Register to, std::int32_t value) {
        add(BPF_ALU64 | BPF_ADD | BPF_K, to, r0, 0, value);
    }
    void mask(Register to, std::int32_t value) {
        add(BPF_ALU64 | BPF_AND | BPF_K, to, r0, 0, value);
    }
    void shift_left(Register to, std::int32_t bits) {
        add(BPF_ALU64 | BPF_LSH | BPF_K, to, r0, 0, bits);
    }
    void merge(Register to, Register from) { add(BPF_ALU64 | BPF_OR | BPF_X, to, from, 0, 0); }
    void move_map(Register to, const posix::FileDescriptor& map) {
        add(BPF_LD | BPF_DW | BPF_IMM, to, BPF_PSEUDO_MAP_FD, 0, map.get());
        add(0, r0, r0, 0, 0);
    }
    void call(bpf_func_id function) { add(BPF_JMP | BPF_CALL, r0, r0, 0, function); }
    void exit() { add(BPF_JMP | BPF_EXIT, r0, r0, 0, 0); }

    void jump(Label& to) { jump(BPF_JA, r0, 0, to); }
    void jump_unless(Register value, std::int32_t expected, Label& to) {
        jump(BPF_JNE | BPF_K, value, expected, to);
    }
    void jump_if(Register value, std::int32_t expected, Label& to) {
        jump(BPF_JEQ | BPF_K, value, expected, to);
    }
    void jump_if_greater(Register value, Register limit, Label& to) {
        to.jumps.push_back(instructions_.size());
        add(BPF_JMP | BPF_JGT | BPF_X, value, limit, 0, 0);
    }
    void place(const Label& label) {
        for (const std::size_t jump : label.jumps) {
            instructions_[jump].off = static_cast<std::int16_t>(instructions_.size() - jump - 1);
        }
    }

    [[nodiscard]] std::span<const bpf_insn> instructions() const { return instructions_; }

  private:
    void jump(int condition, Register value, std::int32_t expected, Label& to) {
        to.jumps.push_back(instructions_.size());
        add(BPF_JMP | condition, value, r0, 0, expected);
    }
    void add(int code, std::uint8_t to, std::uint8_t from, int offset, std::int32_t value) {
        instructions_.push_back({.code = static_cast<std::uint8_t>(code),
                                 .dst_reg = static_cast<std::uint8_t>(to & 0xf),
                                 .src_reg = static_cast<std::uint8_t>(from & 0xf),
                                 .off = static_cast<std::int16_t>(offset),
                                 .imm = value});
    }

    std::vector<bpf_insn> instructions_;
};

using enum Program::Register;
using enum Program::Width;
constexpr int kKey = -kKeyLength;  // on the stack, below r10
constexpr int kKeyPort = kKey + 16;

/// Goes to `other` unless the packet, from r2 to r3, is that long.
void require_length(Program& program, int length, Label& other) {
    program.move(r4, r2);
    program.plus(r4, length);
    program.jump_if_greater(r4, r3, other);
}

void require(Program& program, Program::Width width, int offset, std::int32_t value, Label& other) {
    program.load(width, r4, r2, offset);
    program.jump_unless(r4, value, other);
}

/// Writes the key of the packet's destination; r5 has the type of Ethernet.
void write_key(Program& program, int address, int address_length, int port) {
    for (int i = 0; i < 16; i += 4) {
        if (i < address_length) {
            program.load(u32, r4, r2, address + i);
            program.store(r10, kKey + i, r4);
        } else {
            program.store(r10, kKey + i, 0);
        }
    }
    program.load(u16, r4, r2, port);
    program.shift_left(r5, 16);
    program.merge(r4, r5);
    program.store(r10, kKeyPort, r4);
}

/// `max_length`: bytes of the longest packet that it takes, with the header of Ethernet.
Program make_program(const posix::FileDescriptor& ports, const posix::FileDescriptor& queues,
                     std::uint32_t interface_index, int max_length) {
    Program program;
    Label pass;
    Label fits;
    Label ipv6;
    Label ask;
    program.move(r6, r1);  // xdp_md: where the packet is
    // A bond, or netvsc with a virtual function, runs its program on the devices beneath it. An
    // AF_XDP socket drops packets from any device but its own, so the kernel has to take those.
    program.load(u32, r2, r1, offsetof(xdp_md, ingress_ifindex));
    program.jump_unless(r2, static_cast<std::int32_t>(interface_index), pass);
    program.load(u32, r2, r1, offsetof(xdp_md, data));
    program.load(u32, r3, r1, offsetof(xdp_md, data_end));
    require_length(program, max_length + 1, fits);
    program.jump(pass);  // too long for a frame of ours
    program.place(fits);
    require_length(program, 42, pass);  // of the headers
    program.load(u16, r5, r2, 12);
    program.jump_if(r5, htons(0x86dd), ipv6);
    program.jump_unless(r5, htons(0x0800), pass);
    require(program, u8, 14, 0x45, pass);  // IPv4 without options
    require(program, u8, 23, IPPROTO_UDP, pass);
    program.load(u16, r4, r2, 20);
    program.mask(r4, htons(0x3fff));
    program.jump_unless(r4, 0, pass);  // a fragment
    write_key(program, 30, 4, 36);
    program.jump(ask);
    program.place(ipv6);
    require_length(program, 62, pass);
    require(program, u8, 20, IPPROTO_UDP, pass);
    write_key(program, 38, 16, 56);
    program.place(ask);
    program.move_map(r1, ports);
    program.move(r2, r10);
    program.plus(r2, kKey);
    program.call(BPF_FUNC_map_lookup_elem);  // r0: null if it is not there
    program.jump_if(r0, 0, pass);
    program.move_map(r1, queues);
    program.load(u32, r2, r6, offsetof(xdp_md, rx_queue_index));
    program.move(r3, XDP_PASS);  // where there is no packet queue
    program.call(BPF_FUNC_redirect_map);
    program.exit();
    program.place(pass);
    program.move(r0, XDP_PASS);
    program.exit();
    return program;
}

}  // namespace

std::expected<std::unique_ptr<PortFilter>, std::string> PortFilter::open(
    std::uint32_t interface_index, std::uint32_t mtu) {
    std::unique_ptr<PortFilter> filter(new PortFilter);
    filter->interface_index_ = interface_index;
    bpf_map_create_opts map_options{};
    map_options.sz = sizeof(map_options);
    map_options.map_flags = BPF_F_NO_PREALLOC;
    filter->ports_ = posix::FileDescriptor(
        libraries().bpf_map_create(BPF_MAP_TYPE_HASH, "tern_ports", kKeyLength,
                                   sizeof(std::uint8_t), kMaxPorts, &map_options));
    if (!filter->ports_.valid()) return setup_failure("cannot create a BPF map", errno);
    filter->queues_ = posix::FileDescriptor(libraries().bpf_map_create(
        BPF_MAP_TYPE_XSKMAP, "tern_queues", sizeof(int), sizeof(int), kMaxQueues, nullptr));
    if (!filter->queues_.valid()) return setup_failure("cannot create a BPF map", errno);

    const Program program = make_program(filter->ports_, filter->queues_, interface_index,
                                         static_cast<int>(kEthernetHeaderLength + mtu));
    const auto instructions = program.instructions();
    filter->program_ = posix::FileDescriptor(
        libraries().bpf_prog_load(BPF_PROG_TYPE_XDP, "tern_filter", "Apache-2.0",
                                  instructions.data(), instructions.size(), nullptr));
    if (!filter->program_.valid()) return setup_failure("cannot load the XDP program", errno);
    return filter;
}

int PortFilter::attach(Hook hook) noexcept {
    bpf_link_create_opts options{};
    options.sz = sizeof(options);
    options.flags = hook == Hook::generic ? XDP_FLAGS_SKB_MODE : XDP_FLAGS_DRV_MODE;
    const int link = libraries().bpf_link_create(program_.get(), static_cast<int>(interface_index_),
                                                 BPF_XDP, &options);
    if (link < 0) return errno;
    attached_ = posix::FileDescriptor(link);
    return 0;
}

int PortFilter::give_queue(std::uint32_t queue, int packet_queue) noexcept {
    return libraries().bpf_map_update_elem(queues_.get(), &queue, &packet_queue, BPF_ANY) == 0
               ? 0
               : errno;
}

void PortFilter::pass_everything(std::uint32_t queues) noexcept {
    for (std::uint32_t queue = 0; queue < queues; ++queue) {
        (void)libraries().bpf_map_delete_elem(queues_.get(), &queue);
    }
}

void PortFilter::add(const SocketAddress& address) noexcept {
    const PortKey key = key_of(address);
    const std::uint8_t value = 1;
    (void)libraries().bpf_map_update_elem(ports_.get(), &key, &value, BPF_ANY);
}

void PortFilter::remove(const SocketAddress& address) noexcept {
    const PortKey key = key_of(address);
    (void)libraries().bpf_map_delete_elem(ports_.get(), &key);
}

}  // namespace tern::platform::xdp
