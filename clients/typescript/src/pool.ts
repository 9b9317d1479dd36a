// Handles the events ahead of a consumer's loop, which still reports their results in order.

import type { BaseClient } from "./client.js";
import type { Handler, ServiceEvent, WorkerOptions } from "./types.js";

const LEAST_WINDOW = 1024;
const LONGEST_DELAY_MS = 60_000;

type Job = Promise<Awaited<ReturnType<Handler>>>;

export class Pool {
  readonly #jobs = new Map<number, Job>(); // by the sequence of their event
  readonly #lastOfKey = new Map<unknown, Job>();
  readonly #unfinished = new Set<Promise<unknown>>();
  readonly #waiting: (() => void)[] = []; // for a slot
  readonly #sleeping = new Set<() => void>(); // until their next attempt
  readonly #closing = new AbortController();
  readonly #concurrency: number;
  #running = 0;
  #newest = 0;
  #isReading = false;
  #onRoom?: () => void;

  constructor(
    private readonly client: BaseClient,
    private readonly handler: Handler,
    private readonly options: WorkerOptions,
  ) {
    const { concurrency = 1, attempts = 1, retryDelayMs = 0 } = options;
    if (!(concurrency >= 1 && attempts >= 1 && retryDelayMs >= 0)) {
      throw new RangeError(
        "concurrency and attempts must be positive, and retryDelayMs at least 0",
      );
    }
    this.#concurrency = concurrency;
  }

  resultOf(event: ServiceEvent): Job {
    // Another worker may have moved the consumer past some events.
    for (const sequence of this.#jobs.keys()) {
      if (sequence >= event.sequence) break;
      this.#jobs.delete(sequence);
    }
    const job = this.#jobs.get(event.sequence) ?? this.#start(event);
    this.#jobs.delete(event.sequence);
    if (!this.#isReading) void this.#readAhead(event.cursor);
    this.#onRoom?.();
    return job;
  }

  /** No further attempt begins, and it resolves once no handler runs. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#onRoom?.();
    for (const wake of this.#sleeping) wake();
    await Promise.all(this.#unfinished);
  }

  async #readAhead(cursor: string): Promise<void> {
    const { signal } = this.#closing;
    const window = Math.max(LEAST_WINDOW, 4 * this.#concurrency);
    this.#isReading = true;
    try {
      for await (const event of this.client.events(cursor, { signal })) {
        while (this.#jobs.size >= window && !signal.aborted) {
          await new Promise<void>((resume) => (this.#onRoom = resume));
        }
        if (signal.aborted) return;
        if (event.sequence > this.#newest) void this.#start(event);
      }
    } catch {
      // The consumer's loop meets the error too, and knows what to do about it.
    } finally {
      this.#isReading = false;
    }
  }

  #start(event: ServiceEvent): Job {
    const { key: keyOf } = this.options;
    const key = keyOf ? keyOf(event) : this.#concurrency > 1 && event.sequence;
    // A job that fails also stops the later ones of its key.
    const earlier: Promise<unknown> = this.#lastOfKey.get(key) ?? Promise.resolve();
    const job = earlier.then(() => this.#attempt(event));
    const finished: Promise<unknown> = job
      .then(() => this.#lastOfKey.get(key) === job && this.#lastOfKey.delete(key))
      .catch(() => undefined)
      .then(() => this.#unfinished.delete(finished));
    this.#unfinished.add(finished);
    this.#jobs.set(event.sequence, job);
    this.#lastOfKey.set(key, job);
    this.#newest = Math.max(this.#newest, event.sequence);
    return job;
  }

  async #attempt(event: ServiceEvent): Job {
    const { attempts = 1, retryDelayMs = 100, onFailure } = this.options;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#runInSlot(event);
      } catch (error) {
        if (this.#closing.signal.aborted || (attempt >= attempts && !onFailure)) throw error;
        if (attempt >= attempts) return onFailure?.(event, error);
      }
      const doubled = Math.min(retryDelayMs * 2 ** Math.min(attempt - 1, 32), LONGEST_DELAY_MS);
      await this.#sleep(Math.max(doubled, retryDelayMs));
    }
  }

  async #runInSlot(event: ServiceEvent): Job {
    if (this.#running < this.#concurrency) this.#running++;
    else await new Promise<void>((resume) => this.#waiting.push(resume));
    try {
      this.#closing.signal.throwIfAborted();
      return await this.handler(event);
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#running--;
    }
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resume) => {
      const wake = () => {
        clearTimeout(timer);
        this.#sleeping.delete(wake);
        resume();
      };
      const timer = setTimeout(wake, ms);
      this.#sleeping.add(wake);
    });
  }
}
