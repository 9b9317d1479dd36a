// The public operations, and the checks of their arguments.

import { consume } from "./consumer.js";
import { Dispatcher } from "./dispatcher.js";
import type { Platform, Response } from "./platform.js";
import { Pool } from "./pool.js";
import {
  type CallerOptions,
  type CallOptions,
  type ClientOptions,
  type EventStatus,
  type Handler,
  type Reading,
  type RequestOptions,
  type ServiceEvent,
  TernError,
  type WorkerOptions,
} from "./types.js";
import * as wire from "./wire.js";

const LONG_POLL_MS = 1000;
const encoder = new TextEncoder();
const invalid = (message: string) => new TernError("invalid", "not_applied", message);

/** Copies the value, because a retry must send the same bytes. */
function withBody(method: string, path: string, value: Uint8Array | string, limit: number) {
  if (typeof value !== "string" && !ArrayBuffer.isView(value)) {
    throw new TypeError("a request must be a string or a Uint8Array");
  }
  const body =
    typeof value === "string"
      ? encoder.encode(value)
      : new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice();
  if (body.length > limit) {
    throw invalid(`the request has ${body.length} bytes, and the limit is ${limit}`);
  }
  return { method, path, body, decode: (response: Response) => response.body };
}

function checked(value: string, pattern: RegExp, what: string): string {
  if (typeof value === "string" && pattern.test(value)) return value;
  throw invalid(`${JSON.stringify(value)} is not ${what}`);
}

function callerHeader(caller?: string): Record<string, string> {
  return caller === undefined ? {} : { "Tern-Caller": encodeURIComponent(caller) };
}

function decodeResult(reply: Uint8Array): unknown {
  try {
    return JSON.parse(wire.text(reply));
  } catch {
    throw new TernError("reply_lost", "reply_lost", "the result is not JSON");
  }
}

function consumer(name: string): string {
  const rule = "a name of 1 to 64 letters, digits, '_', '-' and '.' that does not begin with '.'";
  return checked(name, wire.CONSUMER, rule);
}

/** It may come from a file that a person has edited. */
function tidyCursor(cursor: string): string {
  return checked(
    typeof cursor === "string" ? cursor.trim().toLowerCase() : cursor,
    wire.CURSOR,
    "a cursor",
  );
}

function memberUrl(address: string, requiresTls: boolean): string {
  const scheme = requiresTls ? "https:" : "http:";
  const url = new URL(address.includes("://") ? address : `${scheme}//${address}`);
  if (![scheme, "https:"].includes(url.protocol) || /[@?#]/.test(address)) {
    throw new TypeError(
      "each member must be HOST:PORT or a URL without credentials, " +
        "which must begin with https:// if tls is set",
    );
  }
  return url.href.replace(/\/$/, "");
}

export class BaseClient {
  readonly #dispatcher: Dispatcher;

  protected constructor(
    members: string | readonly string[],
    { auth, timeoutMs = 30_000, attemptTimeoutMs = 5000, keyLifetimeMs = 600_000 }: ClientOptions,
    platform: Platform,
  ) {
    // As in a native client's list, an entry may be empty or begin with ID=.
    const entries = String(members)
      .split(",")
      .map((entry) => entry.trim());
    const addresses = entries.filter(Boolean).map((entry) => entry.replace(/^\d+\s*=\s*/, ""));
    if (addresses.length === 0) throw new TypeError("the list of members is empty");
    if (!(timeoutMs > 0 && attemptTimeoutMs > 0 && keyLifetimeMs > 0)) {
      throw new RangeError("the timeouts and keyLifetimeMs must be positive");
    }
    const headers: Record<string, string> = {};
    if (auth) {
      const token = btoa(String.fromCharCode(...encoder.encode(`${auth.user}:${auth.secret}`)));
      headers.Authorization = `Basic ${token}`;
    }
    const settings = {
      members: addresses.map((address) => memberUrl(address, platform.requiresTls)),
      headers,
      timeoutMs,
      attemptTimeoutMs: Math.min(attemptTimeoutMs, keyLifetimeMs / 2),
      retryLimitMs: keyLifetimeMs / 2,
    };
    this.#dispatcher = new Dispatcher(settings, platform);
  }

  /** Applies a command once and returns its reply. Concurrent calls travel in batches. */
  async call(command: Uint8Array | string, options: CallOptions = {}): Promise<Uint8Array> {
    return this.#call(command, options);
  }

  /** Applies a named command once, and returns its result. */
  async callHandler<T = unknown>(
    name: string,
    args?: object,
    options: CallOptions & CallerOptions = {},
  ): Promise<T> {
    return decodeResult(await this.#call(wire.named(name, args), options, options.caller)) as T;
  }

  /** Makes a named query, and returns its result. */
  async queryHandler<T = unknown>(
    name: string,
    args?: object,
    options: CallerOptions = {},
  ): Promise<T> {
    const request = withBody("POST", "/v1/query", wire.named(name, args), wire.MAX_QUERY);
    const queue = options.caller === undefined ? "queries" : "singles";
    const headers = callerHeader(options.caller);
    return decodeResult(await this.#dispatcher.run(queue, { ...request, headers }, options)) as T;
  }

  /** Makes a linearizable read. Concurrent queries travel in batches. */
  async query(query: Uint8Array | string, options?: RequestOptions): Promise<Uint8Array> {
    const request = withBody("POST", "/v1/query", query, wire.MAX_QUERY);
    return this.#dispatcher.run("queries", request, options);
  }

  /** Makes a query, and also returns the cursor from which events() follows its reply. */
  async read(query: Uint8Array | string, options?: RequestOptions): Promise<Reading> {
    const request = withBody("POST", "/v1/query", query, wire.MAX_QUERY);
    const decode = (it: Response) => ({ reply: it.body, cursor: it.header("tern-cursor") });
    return this.#dispatcher.run("singles", { ...request, decode }, options);
  }

  /**
   * Returns the next events after a cursor, or from the oldest retained event. If there are none,
   * it waits for about a second, which does not count towards the timeout.
   */
  async readEvents(after?: string, options?: RequestOptions): Promise<ServiceEvent[]> {
    return (await this.#readEvents(after, options)).events;
  }

  /** Follows the events without a gap. After an error, resume from the last event's cursor. */
  async *events(after?: string, options?: RequestOptions): AsyncGenerator<ServiceEvent, never> {
    for (;;) {
      const { events, cursor } = await this.#readEvents(after, options);
      yield* events;
      after = cursor;
    }
  }

  /** Returns the range of retained events, and the consumers. */
  async eventStatus(options?: RequestOptions): Promise<EventStatus> {
    const decode = (response: Response) => wire.decodeEventStatus(response.body);
    const request = { method: "GET", path: "/v1/consumers", decode };
    return this.#dispatcher.run("singles", request, options);
  }

  /** Adds a consumer unless it exists. The service keeps events until it acknowledges them. */
  async addConsumer(name: string, options?: RequestOptions): Promise<void> {
    await this.#changeConsumer("PUT", name, "", options);
  }

  /** Records that a consumer no longer needs the events up to the cursor. */
  async acknowledge(name: string, cursor: string, options?: RequestOptions): Promise<void> {
    await this.#changeConsumer("PUT", name, tidyCursor(cursor), options);
  }

  /**
   * Applies a command and acknowledges the cursor, both or neither, even if the events are full. A
   * repetition fails with "already_acknowledged", so each event's result arrives once.
   */
  async callAndAcknowledge(
    command: Uint8Array | string,
    name: string,
    cursor: string,
    options?: RequestOptions,
  ): Promise<Uint8Array> {
    const parameters = `consumer=${consumer(name)}&cursor=${tidyCursor(cursor)}`;
    const request = withBody("POST", `/v1/call?${parameters}`, command, wire.MAX_BODY);
    return this.#dispatcher.run("singleCalls", { ...request, writes: true }, options);
  }

  /**
   * Passes a consumer's events to the handler, in order, until the client is closed. It
   * acknowledges them, and waits through outages. The handler may see an event again after a
   * restart. The signal, an exception of the handler, or an error that waiting cannot cure ends it.
   * With `worker`, it runs several handlers at once, and tries a failed one again.
   */
  async consume(
    name: string,
    handler: Handler,
    options?: RequestOptions & { worker?: WorkerOptions },
  ): Promise<void> {
    const pool = options?.worker && new Pool(this, handler, options.worker);
    try {
      await consume(this, name, pool ? (event) => pool.resultOf(event) : handler, options);
    } finally {
      await pool?.close();
    }
  }

  /** Removes a consumer if it exists. */
  async removeConsumer(name: string, options?: RequestOptions): Promise<void> {
    await this.#changeConsumer("DELETE", name, "", options);
  }

  /** Fails unfinished and later requests with the code "closed". */
  close(): void {
    this.#dispatcher.close();
  }

  #call(command: Uint8Array | string, options: CallOptions, caller?: string) {
    const headers = callerHeader(caller);
    const body = withBody("POST", "/v1/call", command, wire.MAX_BODY);
    const request = { ...body, headers, writes: true };
    if (options.key === undefined) {
      return this.#dispatcher.run(caller === undefined ? "calls" : "singleCalls", request, options);
    }
    const rule = "a key of 1 to 255 printable ASCII characters without spaces at its ends";
    headers["Idempotency-Key"] = checked(options.key, wire.KEY, rule);
    return this.#dispatcher.run("singles", request, options);
  }

  #changeConsumer(method: string, name: string, body: string, options?: RequestOptions) {
    const path = `/v1/consumers/${consumer(name)}`;
    const request = { ...withBody(method, path, body, wire.MAX_BODY), writes: true };
    return this.#dispatcher.run("singles", request, options);
  }

  #readEvents(after?: string, options?: RequestOptions) {
    if (after !== undefined) after = tidyCursor(after);
    const decode = (response: Response) => {
      const events = wire.decodeEvents(response.body, after);
      const cursor = events.at(-1)?.cursor ?? after ?? response.header("tern-cursor") ?? "";
      wire.expect(wire.CURSOR.test(cursor));
      return { events, cursor };
    };
    const path = after === undefined ? "/v1/events" : `/v1/events?after=${after}`;
    const headers = { Accept: wire.EVENTS_TYPE };
    const request = { method: "GET", path, headers, longPollMs: LONG_POLL_MS, decode };
    return this.#dispatcher.run("singles", request, options);
  }
}
