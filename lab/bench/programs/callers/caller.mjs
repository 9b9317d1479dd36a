// The TypeScript client's caller of lab/bench/scripts/bench_interfaces.py.
import { Client } from "../../../../clients/typescript/dist/node.js";

const [members, kind, callers, seconds, request] = process.argv.slice(2);
const client = new Client(members);
await client[kind](request);
const end = performance.now() + seconds * 1000;
const times = [];

async function repeat() {
  for (let begin = performance.now(); begin < end; begin = performance.now()) {
    await client[kind](request);
    times.push(Math.round((performance.now() - begin) * 1e6));
  }
}

await Promise.all(Array.from({ length: Number(callers) }, repeat));
console.log(times.join("\n"));
client.close();
