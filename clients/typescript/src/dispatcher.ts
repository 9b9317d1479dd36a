// Batches requests and retries them across members. clients/README.md states the rules.

import type { Platform, Response } from "./platform.js";
import { Stamps } from "./stamps.js";
import { type RequestOptions, TernError } from "./types.js";
import * as wire from "./wire.js";

const BATCH_LANES = 4;
const SINGLE_LANES = 256;
const MAX_WAITING = 1 << 18;
const FIRST_PAUSE_MS = 20;
const LONGEST_PAUSE_MS = 500;
const LONGEST_TIMER_MS = 2 ** 31 - 1;
const RETRIED_CODES = ["unavailable", "other_cluster", "too_old"];

const PROXY_REFUSALS: Record<number, string | undefined> = {
  401: "forbidden",
  403: "forbidden",
  407: "forbidden",
  404: "invalid",
  405: "invalid",
  413: "invalid",
  414: "invalid",
  431: "invalid",
};

/** Something other than a member has refused the request, and will do so again. */
class ProxyRefusal extends TernError {}

export interface Request<T> {
  method: string;
  path: string;
  headers?: Record<string, string>;
  body?: Uint8Array;
  writes?: boolean;
  longPollMs?: number;
  decode(response: Response): T;
}

interface Pending extends Request<unknown> {
  /** An attempt may have applied it, or may yet do so. */
  inDoubt: boolean;
  /** Its place in its batch. */
  position: number;
  /** Takes a value or a TernError. The first result counts. */
  finish(result: unknown): void;
}

interface Lane {
  key?: string;
  sequence: number;
  /** It asks again for replies that were left out of a response. */
  isRepeating?: boolean;
  /** Makes later attempts avoid the server that its latest one has reached. */
  leave?: () => void;
}

interface Settings {
  members: string[];
  headers: Record<string, string>;
  timeoutMs: number;
  attemptTimeoutMs: number;
  retryLimitMs: number;
}

class Queue {
  readonly waiting = new Set<Pending>();
  readonly idleLanes: Lane[] = [];
  busyLanes = 0;

  /** It is lower while the replies are long. */
  maxItems: number;

  constructor(
    readonly maxLanes: number,
    private readonly itemLimit: number,
  ) {
    this.maxItems = itemLimit;
  }

  /** Sizes the next batches by the longest of these replies. */
  fitBatches(results: unknown[]): void {
    const longest = results.reduce<number>(
      (most, it) => (it instanceof Uint8Array ? Math.max(most, it.length + 1) : most),
      0,
    );
    if (longest > 0)
      this.maxItems = Math.min(Math.ceil(wire.BATCH_REPLY_BYTES / longest), this.itemLimit);
  }

  takeBatch(): Pending[] {
    const batch = [];
    let size = 0;
    for (const request of this.waiting) {
      size += wire.ITEM_HEADER + (request.body?.length ?? 0);
      if (batch.length > 0 && (size > wire.MAX_BODY || batch.length === this.maxItems)) break;
      this.waiting.delete(request);
      batch.push(request);
    }
    return batch;
  }
}

const refusal = (code: string, message: string) => new TernError(code, "not_applied", message);
const closed = () => refusal("closed", "the client is closed");
/** The service's own refusal does not count, because every attempt gets it, like a reply. */
const isRefusal = (it: unknown) =>
  it instanceof TernError && it.status === "not_applied" && it.code !== "refused";
const needsRetry = (it: unknown): it is TernError =>
  it instanceof ProxyRefusal || (it instanceof TernError && RETRIED_CODES.includes(it.code));
const after = (ms: number, action: () => void) =>
  setTimeout(action, Math.min(ms, LONGEST_TIMER_MS));

function decode(response: Response, batch: Pending[], member: string): unknown[] {
  try {
    if (response.header("tern-status") === "refused" && batch.length === 1) {
      return [wire.refusedError(response.body)];
    }
    if (response.status >= 300 || response.header("tern-status") !== "ok") {
      const error = wire.decodeError(response.body);
      return batch.map(() => error);
    }
    if (batch.length > 1) return wire.decodeResults(response.body, batch.length);
    return [batch[0].decode(response)];
  } catch {
    const code = PROXY_REFUSALS[response.status];
    const message = `a proxy or another server at ${member} has refused the request with HTTP ${response.status}`;
    if (code) return batch.map(() => new ProxyRefusal(code, "not_applied", message));
    throw new Error(`the response (HTTP ${response.status}) is malformed or not from Tern`);
  }
}

export class Dispatcher {
  private readonly queues = {
    calls: new Queue(BATCH_LANES, wire.MAX_BATCH_ITEMS),
    queries: new Queue(BATCH_LANES, wire.MAX_BATCH_ITEMS),
    singles: new Queue(SINGLE_LANES, 1),
    singleCalls: new Queue(SINGLE_LANES, 1),
  };
  private readonly unfinished = new Set<Pending>();
  private readonly stamps = new Stamps();
  private preferred = 0;
  private lastFailure = "";
  private isClosed = false;

  constructor(
    private readonly settings: Settings,
    private readonly platform: Platform,
  ) {}

  run<T>(
    kind: "calls" | "queries" | "singles" | "singleCalls",
    request: Request<T>,
    { signal, timeoutMs = this.settings.timeoutMs }: RequestOptions = {},
  ): Promise<T> {
    const queue = this.queues[kind];
    return new Promise((resolve, reject) => {
      const finish = (result: unknown) => {
        if (!this.unfinished.delete(pending)) return;
        queue.waiting.delete(pending);
        clearTimeout(timer);
        signal?.removeEventListener("abort", cancel);
        if (!(result instanceof TernError)) return resolve(result as T);
        const isUnknown = isRefusal(result) && request.writes && pending.inDoubt;
        const status = isUnknown ? "outcome_unknown" : result.status;
        reject(new TernError(result.code, status, result.message, result.oldest, result.reply));
      };
      const pending: Pending = { ...request, inDoubt: false, position: 0, finish };
      const cancel = () => finish(refusal("cancelled", "the request was cancelled"));
      signal?.addEventListener("abort", cancel);
      const timer = after(timeoutMs + (request.longPollMs ?? 0), () => finish(this.timedOut()));
      this.unfinished.add(pending);
      if (this.isClosed) return finish(closed());
      if (signal?.aborted) return cancel();
      if (!(timeoutMs > 0)) return finish(this.timedOut());
      if (queue.waiting.size >= MAX_WAITING) {
        return finish(refusal("unavailable", `${MAX_WAITING} requests are already waiting`));
      }
      queue.waiting.add(pending);
      if (queue.busyLanes < queue.maxLanes) void this.drain(queue);
    });
  }

  close(): void {
    this.isClosed = true;
    for (const request of this.unfinished) request.finish(closed());
    this.platform.close?.();
  }

  private timedOut(): TernError {
    return refusal("unavailable", `no member replied in time${this.lastFailure}`);
  }

  private async drain(queue: Queue): Promise<void> {
    const lane = queue.idleLanes.pop() ?? { sequence: 0 };
    if (queue === this.queues.calls || queue === this.queues.singleCalls) {
      lane.key ??= this.platform.randomKey();
    }
    queue.busyLanes++;
    await Promise.resolve(); // The caller's other requests join the batch.
    while (queue.waiting.size > 0) await this.deliver(queue, queue.takeBatch(), lane);
    queue.busyLanes--;
    queue.idleLanes.push(lane);
  }

  private async deliver(queue: Queue, batch: Pending[], lane: Lane): Promise<void> {
    // The monotonic clock stops while the machine is suspended, but keys go on expiring.
    const [begin, wallBegin] = [performance.now(), Date.now()];
    const elapsedMs = () => Math.max(performance.now() - begin, Date.now() - wallBegin);
    lane.isRepeating = false;
    await this.send(queue, batch, lane, elapsedMs);
    lane.isRepeating = true;
    while ((batch = batch.filter((request) => this.unfinished.has(request))).length > 0) {
      await this.send(queue, batch.slice(0, queue.maxItems), lane, elapsedMs);
    }
  }

  /** Finishes every request, except those whose replies are left out of the response. */
  private async send(
    queue: Queue,
    batch: Pending[],
    lane: Lane,
    elapsedMs: () => number,
  ): Promise<void> {
    const { members, retryLimitMs } = this.settings;
    let isPinned = !!lane.isRepeating;
    let isRestamped = false;
    let refusals = 0;
    for (let attempts = 1, pauseMs = FIRST_PAUSE_MS; elapsedMs() <= retryLimitMs; attempts++) {
      const wanted = batch.filter((request) => this.unfinished.has(request));
      if (wanted.length === 0) return;
      if (!isPinned) {
        batch = wanted;
        lane.sequence++;
        for (const [i, request] of batch.entries()) [request.position, request.inDoubt] = [i, true];
      }
      const member = this.preferred;
      const results = await this.attempt(members[member], batch, lane, elapsedMs());
      refusals = results[0] instanceof ProxyRefusal ? refusals + 1 : 0;
      const failure = refusals < members.length ? results.find(needsRetry) : undefined;
      queue.fitBatches(results);
      isPinned ||= this.platform.resendsSilently || (!!failure && !results.every(isRefusal));
      for (const [i, result] of results.entries()) {
        batch[i].inDoubt = isPinned || result === wire.BATCH_FULL;
        if (result === wire.BATCH_FULL) continue;
        if (!failure || !(needsRetry(result) || isRefusal(result))) batch[i].finish(result);
      }
      this.lastFailure = failure ? `; ${members[member]}: ${failure.message}` : "";
      if (!failure) return;
      if (failure.code === "too_old" && !isRestamped) {
        isRestamped = true; // The refusal has brought a fresh stamp.
        continue;
      }
      if (this.preferred === member) this.preferred = (member + 1) % members.length;
      lane.leave?.();
      if (attempts % members.length === 0) {
        await new Promise<void>((resume) => after(pauseMs * (1 - Math.random() / 2), resume));
        pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
      }
    }
    for (const request of batch) request.finish(this.timedOut());
  }

  /** Returns a value or a TernError for each request. */
  private async attempt(
    member: string,
    batch: Pending[],
    lane: Lane,
    ageMs: number,
  ): Promise<unknown[]> {
    const { method, longPollMs = 0 } = batch[0];
    const headers = { ...this.settings.headers, ...batch[0].headers };
    this.platform.stamp(headers, this.stamps.before(ageMs));
    let { path, body } = batch[0];
    if (lane.key) {
      headers["Idempotency-Key"] = lane.key;
      headers["Tern-Sequence"] = String(lane.sequence);
      if (lane.isRepeating) path += `?positions=${batch.map((it) => it.position).join()}`;
    }
    if (batch.length > 1) {
      headers["Content-Type"] = wire.BATCH_TYPE;
      body = wire.encodeBatch(batch.map((request) => request.body ?? new Uint8Array()));
    }
    const limit = new AbortController();
    // The gateway must have time to say that a query is too slow to repeat.
    const factor = path === "/v1/query" ? 1.2 : 1;
    const timer = after(factor * this.settings.attemptTimeoutMs + longPollMs, () => limit.abort());
    let wasSent = false;
    lane.leave = undefined;
    try {
      const exchange = { method, headers, body, signal: limit.signal };
      const response = await this.platform.exchange(member + path, exchange, (leave) => {
        wasSent = true;
        lane.leave = leave;
      });
      this.stamps.learn(response.header("tern-stamp"));
      return decode(response, batch, member);
    } catch (cause) {
      const message = limit.signal.aborted ? "timed out" : String(cause);
      const error = new TernError(
        "unavailable",
        wasSent ? "outcome_unknown" : "not_applied",
        message,
      );
      return batch.map(() => error);
    } finally {
      clearTimeout(timer);
    }
  }
}
