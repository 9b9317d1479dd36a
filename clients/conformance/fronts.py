"""Runs Debian's nginx or HAProxy with the configuration that the manual shows."""

import contextlib
import pathlib
import re
import socket
import subprocess
import tempfile

from members import wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ROOT / "build/proxies/usr/sbin"
NGINX_FRAME = """daemon off;
master_process off;
pid nginx.pid;
events {{ worker_connections 4096; }}
http {{
access_log off;
{paths}
{site}
}}
"""


def accepts(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as holder:
        return holder.getsockname()[1]


@contextlib.contextmanager
def running_front(program, members):
    """Yields its address. Only the addresses differ from the manual's."""
    page = (ROOT / "docs/http-proxies.md").read_text()
    text = re.search(rf"(?s)```{program}\n(.*?)```", page)[1]
    port = free_port()
    text = re.sub(r"(listen|bind) :?80\b", rf"\1 127.0.0.1:{port}", text)
    for host, member in zip(["alpha", "beta", "gamma"], members, strict=True):
        text = text.replace(f"{host}:8080", member)
    with tempfile.TemporaryDirectory() as directory:
        options = ["-db", "-q", "-f", "config"]
        if program == "nginx":
            kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            paths = "".join(f"{kind}_temp_path {kind};" for kind in kinds)
            text = NGINX_FRAME.format(paths=paths, site=text)
            options = ["-p", directory, "-e", "errors", "-c", "config"]
        pathlib.Path(directory, "config").write_text(text)
        with subprocess.Popen([PROGRAMS / program, *options], cwd=directory) as process:
            try:
                wait_for(program, lambda: accepts(port) or process.poll() is not None)
                assert process.poll() is None, f"{program} refuses the manual's configuration"
                yield f"127.0.0.1:{port}"
            finally:
                process.kill()
