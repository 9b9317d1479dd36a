// Runs the suite's operations on the TypeScript client. ../driven_client.py describes the protocol.

import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { Client, named, type ServiceEvent, TernError, text } from "tern-http";

type Texts =
  "op" | "data" | "key" | "cursor" | "name" | "ca" | "cert" | "user" | "secret" | "until";
type Numbers =
  "id" | "client" | "target" | "count" | "timeout" | "attempt_timeout" | "key_lifetime";
type Op = Record<Texts, string> &
  Record<Numbers, number> & {
    caller?: string;
    arguments?: object;
    delay: number;
    members: string[];
    own_transport?: boolean;
  };

const clients: Record<number, Client> = {};
const controllers: Record<number, AbortController> = {};
const ms = (seconds?: number) => seconds && seconds * 1000;
const file = (path?: string) => path && readFileSync(path);
const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString("hex");
const describe = (events: ServiceEvent[]) =>
  events.map((it) => [it.cursor, it.sequence, it.position, it.timeMs, it.endsEntry, hex(it.data)]);

const ownFetch = (url: string, init: RequestInit) =>
  fetch(url, { ...init, headers: { ...(init.headers as object), "X-Transport": "own" } });

/** ../driven_client.py describes it. */
async function work(client: Client, op: Op): Promise<number[]> {
  const begun: number[] = [];
  const payment = (it: ServiceEvent) =>
    JSON.parse(text(it.data)) as { id: number; account: number };
  const report = (event: ServiceEvent, error?: unknown) =>
    named("report", { id: payment(event).id, is_paid: !error });
  const pay = async (event: ServiceEvent) => {
    begun.push(payment(event).id);
    await new Promise((resume) => setTimeout(resume, ms(op.delay)));
    if (payment(event).id % 100 === 7) throw new Error("the provider has failed");
    return report(event);
  };
  const key = (event: ServiceEvent) => payment(event).account;
  await client.consume("payments", pay, {
    worker: { concurrency: op.count, key, attempts: 3, onFailure: report },
  });
  return begun;
}

async function perform(op: Op, data: Uint8Array): Promise<unknown> {
  const client = clients[op.client];
  controllers[op.id] = new AbortController();
  const options = { signal: controllers[op.id].signal, timeoutMs: ms(op.timeout), key: op.key };
  switch (op.op) {
    case "open":
      clients[op.client] = new Client(op.members, {
        tls: op.ca ? { ca: file(op.ca), cert: file(op.cert), key: file(op.key) } : undefined,
        auth: op.user ? op : undefined,
        fetch: op.own_transport ? ownFetch : undefined,
        timeoutMs: ms(op.timeout),
        attemptTimeoutMs: ms(op.attempt_timeout),
        keyLifetimeMs: ms(op.key_lifetime),
      });
      return;
    case "call":
      return hex(await client.call(data, options));
    case "query":
      return hex(await client.query(data, options));
    case "read": {
      const { reply, cursor } = await client.read(data);
      return [hex(reply), cursor];
    }
    case "read_events":
      return describe(await client.readEvents(op.cursor));
    case "events": {
      const events = [];
      for await (const event of client.events(op.cursor, options)) {
        if (events.push(event) === op.count || hex(event.data) === op.until) break;
      }
      return describe(events);
    }
    case "consume": {
      let count = 0;
      await client.consume(op.name, ({ data }) => {
        count++;
        if (text(data) === "throw") throw new Error("the handler has failed");
        if (text(data).startsWith("add")) return data;
      });
      return count;
    }
    case "call_handler":
      return client.callHandler(op.name, op.arguments, { ...options, caller: op.caller });
    case "query_handler":
      return client.queryHandler(op.name, op.arguments, { caller: op.caller });
    case "work":
      return work(client, op);
    case "event_status": {
      const { maxBytes, ...rest } = await client.eventStatus();
      return { ...rest, max_bytes: maxBytes };
    }
    case "add_consumer":
      return client.addConsumer(op.name);
    case "acknowledge":
      return client.acknowledge(op.name, op.cursor);
    case "call_and_acknowledge":
      return hex(await client.callAndAcknowledge(data, op.name, op.cursor));
    case "remove_consumer":
      return client.removeConsumer(op.name);
    case "close":
      return client.close();
    case "cancel":
      return controllers[op.target].abort();
  }
}

async function respond(op: Op): Promise<void> {
  const data = Buffer.from(op.data ?? "", "hex");
  const result = await perform(op, data).then(
    (value) => ({ value }),
    (it: Error) => ({
      ...it,
      error: it instanceof TernError ? it.code : "usage",
      message: it.message,
      problem: it instanceof TernError ? it.problem : undefined,
      reply_base64:
        it instanceof TernError && it.reply ? btoa(String.fromCharCode(...it.reply)) : undefined,
    }),
  );
  data.fill(0); // A caller may reuse its buffer.
  console.log(JSON.stringify({ id: op.id, ...result }));
}

for await (const line of createInterface(process.stdin)) {
  for (const op of JSON.parse(line) as Op[]) void respond(op);
}
