"""Delays IPv4 packets between TUN devices, for kernels without netem.

A GSO batch passes as one packet, so the line costs two system calls for up to 64 KiB.
"""

import collections
import fcntl
import os
import select
import socket
import struct
import time

TUNSETIFF, TUNSETOFFLOAD = 0x400454CA, 0x400454D0
IFF_TUN, IFF_NO_PI, IFF_VNET_HDR = 0x1, 0x1000, 0x4000
TUN_F_CSUM, TUN_F_USO4, TUN_F_USO6 = 0x1, 0x20, 0x40
VNET_HEADER = 10
DESTINATION = slice(VNET_HEADER + 16, VNET_HEADER + 20)
MAX_PACKET = VNET_HEADER + 65536
MAX_QUEUED_PACKETS = 16384


class DelayLine:
    def __init__(self) -> None:
        self.delay_s = 0.0
        self.devices: dict[bytes, int] = {}

    def add_device(self, name: str, address: str) -> None:
        device = os.open("/dev/net/tun", os.O_RDWR)
        flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), flags))
        try:
            fcntl.ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_USO4 | TUN_F_USO6)
        except OSError:  # Before Linux 6.2, each datagram passes separately, which is slower.
            fcntl.ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM)
        self.devices[socket.inet_aton(address)] = device

    def run(self) -> None:
        queue: collections.deque[tuple[float, int, bytes]] = collections.deque()
        devices = list(self.devices.values())
        while True:
            timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
            for device in select.select(devices, [], [], timeout)[0]:
                packet = os.read(device, MAX_PACKET)
                target = self.devices.get(packet[DESTINATION])
                if target is not None and len(queue) < MAX_QUEUED_PACKETS:
                    queue.append((time.monotonic() + self.delay_s, target, packet))
            now = time.monotonic()
            while queue and queue[0][0] <= now:
                os.write(*queue.popleft()[1:])
