"""Sends each name exactly once: python visitors_client.py localhost:9000 Ada Grace"""

import sys

import tern_cluster as tern

if len(sys.argv) < 3:
    sys.exit("usage: visitors_client.py MEMBERS NAME...")
with tern.Client(sys.argv[1]) as client:
    for name in sys.argv[2:]:
        print(client.call(name).decode())
