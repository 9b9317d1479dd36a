// The loop of a named consumer.

import type { BaseClient } from "./client.js";
import { type Handler, type RequestOptions, TernError } from "./types.js";

const PAUSE_MS = 500;
const ACKNOWLEDGE_EVERY_MS = 1000;
const PASSING_CODES = ["unavailable", "events_full", "keys_full"];

/** It carries the client's error past the handler, whose own errors all end the loop. */
class Interruption extends Error {
  constructor(readonly error: TernError) {
    super(error.message);
  }
}

async function persist<T>(request: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof TernError)) throw error;
      if (!PASSING_CODES.includes(error.code)) throw new Interruption(error);
      await new Promise((resume) => setTimeout(resume, PAUSE_MS));
    }
  }
}

async function follow(
  client: BaseClient,
  name: string,
  after: string,
  handler: Handler,
  options?: RequestOptions,
): Promise<never> {
  for (;;) {
    const events = await persist(() => client.readEvents(after, options));
    let due = performance.now() + ACKNOWLEDGE_EVERY_MS;
    for (const event of events) {
      const result = await handler(event);
      after = event.cursor;
      if (result !== undefined && result !== null) {
        await persist(() => client.callAndAcknowledge(result, name, after, options));
      } else if (event === events.at(-1) || performance.now() >= due) {
        await persist(() => client.acknowledge(name, after, options));
      } else {
        continue;
      }
      due = performance.now() + ACKNOWLEDGE_EVERY_MS;
    }
  }
}

export async function consume(
  client: BaseClient,
  name: string,
  handler: Handler,
  options?: RequestOptions,
): Promise<void> {
  for (let trimmedAt: string | undefined; ;) {
    let start;
    try {
      const { consumers } = await persist(() => client.eventStatus(options));
      start = consumers.find((it) => it.name === name)?.cursor;
      if (start === undefined) {
        const message = `the consumer ${JSON.stringify(name)} does not exist; add it first`;
        throw new TernError("unknown_consumer", "not_applied", message);
      }
      await follow(client, name, start, handler, options);
    } catch (cause) {
      if (!(cause instanceof Interruption)) throw cause;
      const { code } = cause.error;
      if (code === "closed") return;
      // Another worker, or an earlier attempt, may have moved the consumer on.
      if (code === "trimmed" && start !== trimmedAt) trimmedAt = start;
      else if (code !== "already_acknowledged" && code !== "reply_lost") throw cause.error;
    }
  }
}
