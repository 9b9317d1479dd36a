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
  /** Takes a value or a TernError. The first result counts. */
  finish(result: unknown): void;
}

interface Lane {
  key?: string;
  sequence: number;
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

  constructor(
    readonly maxLanes: number,
    readonly maxItems: number,
  ) {}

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
const isRefusal = (it: unknown) => it instanceof TernError && it.status === "not_applied";
const needsRetry = (it: unknown): it is TernError =>
  it instanceof TernError && RETRIED_CODES.includes(it.code);
const after = (ms: number, action: () => void) =>
  setTimeout(action, Math.min(ms, LONGEST_TIMER_MS));

function decode(response: Response, batch: Pending[]): unknown[] {
  try {
    if (response.status >= 300 || response.header("tern-status") !== "ok") {
      const error = wire.decodeError(response.body);
      return batch.map(() => error);
    }
    if (batch.length > 1) return wire.decodeResults(response.body, batch.length);
    return [batch[0].decode(response)];
  } catch {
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
        reject(new TernError(result.code, status, result.message, result.oldest));
      };
      const pending: Pending = { ...request, inDoubt: false, finish };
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
    while (queue.waiting.size > 0) await this.deliver(queue.takeBatch(), lane);
    queue.busyLanes--;
    queue.idleLanes.push(lane);
  }

  private async deliver(batch: Pending[], lane: Lane): Promise<void> {
    const { members, retryLimitMs } = this.settings;
    // The monotonic clock stops while the machine is suspended, but keys go on expiring.
    const [begin, wallBegin] = [performance.now(), Date.now()];
    const elapsedMs = () => Math.max(performance.now() - begin, Date.now() - wallBegin);
    let isPinned = false;
    let isRestamped = false;
    for (let attempts = 1, pauseMs = FIRST_PAUSE_MS; elapsedMs() <= retryLimitMs; attempts++) {
      const wanted = batch.filter((request) => this.unfinished.has(request));
      if (wanted.length === 0) return;
      if (!isPinned) {
        batch = wanted;
        lane.sequence++;
      }
      for (const request of batch) request.inDoubt = true;
      const member = this.preferred;
      const results = await this.attempt(members[member], batch, lane, elapsedMs());
      const failure = results.find(needsRetry);
      isPinned ||= this.platform.resendsSilently || (!!failure && !results.every(isRefusal));
      for (const [i, result] of results.entries()) {
        batch[i].inDoubt = isPinned;
        if (!failure || !(needsRetry(result) || isRefusal(result))) batch[i].finish(result);
      }
      this.lastFailure = failure ? `; ${members[member]}: ${failure.message}` : "";
      if (!failure) return;
      if (failure.code === "too_old" && !isRestamped) {
        isRestamped = true; // The refusal has brought a fresh stamp.
        continue;
      }
      if (this.preferred === member) this.preferred = (member + 1) % members.length;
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
    const { method, path, longPollMs = 0 } = batch[0];
    const headers = { ...this.settings.headers, ...batch[0].headers };
    this.platform.stamp(headers, this.stamps.before(ageMs));
    let body = batch[0].body;
    if (lane.key) {
      headers["Idempotency-Key"] = lane.key;
      headers["Tern-Sequence"] = String(lane.sequence);
    }
    if (batch.length > 1) {
      headers["Content-Type"] = wire.BATCH_TYPE;
      body = wire.encodeBatch(batch.map((request) => request.body ?? new Uint8Array()));
    }
    const limit = new AbortController();
    const timer = after(this.settings.attemptTimeoutMs + longPollMs, () => limit.abort());
    let wasSent = false;
    try {
      const exchange = { method, headers, body, signal: limit.signal };
      const response = await this.platform.exchange(
        member + path,
        exchange,
        () => (wasSent = true),
      );
      this.stamps.learn(response.header("tern-stamp"));
      return decode(response, batch);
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
