// A caller for nat_test.py. The arguments are the gateways' URLs.

import process from "node:process";
import { createInterface } from "node:readline";

import { Client, text } from "../../build/application/typescript/node.js";

const client = new Client(process.argv.slice(2), { timeoutMs: 120_000 });
createInterface({ input: process.stdin }).on("line", async (line) => {
  const [key, ...words] = line.split(" ");
  const reply = await client.call(words.join(" "), { key });
  process.stdout.write(`${key} ${text(reply)}\n`);
});
