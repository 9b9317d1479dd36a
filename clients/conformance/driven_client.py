"""Uses a client in any language through its driver, a program in drivers/.

A driver reads lines with a JSON list of operations, and starts them all concurrently. For each, it
prints a line with its `id`, and a `value` or the fields of an error. Bytes are in hexadecimal, and
times in seconds. An unknown operation does nothing.

`work` consumes the payments of tests/http/typed_member.cpp with `count` concurrent handlers, which
take `delay` each, and fail three times if the id ends in 07. It returns the ids as they were begun.
"""

import base64
import itertools
import json
import os
import subprocess
import threading
from concurrent.futures import Future

from members import PATIENCE_SECONDS

ids = itertools.count(1)


class Operation:
    def __init__(self, op, data=b"", **fields):
        self.id = next(ids)
        self.data = data.encode() if isinstance(data, str) else data
        self.fields = {"id": self.id, "op": op, "data": self.data.hex(), **fields}
        self.future = Future()

    def result(self):
        return self.future.result(PATIENCE_SECONDS)

    def value(self):
        assert "error" not in self.result(), self.result()
        return self.result().get("value")

    def reply(self):
        return bytes.fromhex(self.value()).decode()

    def error(self):
        return self.result().get("error"), self.result().get("status")

    def refusal(self):
        assert self.error() == ("refused", "not_applied"), self.result()
        return base64.b64decode(self.result()["reply_base64"])


class Driver:
    def __init__(self, command, **variables):
        inherited = {k: it for k, it in os.environ.items() if not k.lower().endswith("_proxy")}
        self._process = subprocess.Popen(
            command,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=inherited | variables,
        )
        self._futures = {}
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def start(self, client, operations):
        self._futures.update({it.id: it.future for it in operations})
        line = json.dumps([{"client": client, **it.fields} for it in operations])
        print(line, file=self._process.stdin, flush=True)

    def kill(self):
        with self._process:
            self._process.kill()
            self._reader.join()

    def close(self):
        """Closed clients must not keep their process alive."""
        with self._process:
            try:
                self._process.stdin.close()
                assert self._process.wait(PATIENCE_SECONDS) == 0
            finally:
                self._process.kill()
                self._reader.join()

    def _read(self):
        for result in map(json.loads, self._process.stdout):
            self._futures.pop(result["id"]).set_result(result)
        for future in self._futures.values():
            future.set_exception(AssertionError("the driver has exited"))


class DrivenClient:
    """`client.call(...)`, like any other name, starts that operation and returns it."""

    def __init__(self, driver):
        self._driver = driver
        self._id = next(ids)

    def start(self, operations):
        self._driver.start(self._id, operations)
        return operations

    def __getattr__(self, op):
        return lambda *data, **fields: self.start([Operation(op, *data, **fields)])[0]
