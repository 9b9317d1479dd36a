/**
 * What became of a request that has no reply.
 * - `not_applied`: It was not applied and never will be, so it is safe to repeat.
 * - `outcome_unknown`: It is applied once or not at all.
 * - `failed`: The service received it and threw an exception.
 * - `reply_lost`: It was applied, but its reply is not available.
 */
export type Status = "not_applied" | "outcome_unknown" | "failed" | "reply_lost";

/** A request has no reply. */
export class TernError extends Error {
  override readonly name = "TernError";

  constructor(
    /** A code of the HTTP API, "cancelled" or "closed". A timeout has "unavailable". */
    readonly code: string,
    readonly status: Status,
    message: string,
    /** The oldest cursor that works, if the code is "trimmed". */
    readonly oldest?: string,
    /** The service's reply, if the code is "refused" and the reply was not too long. */
    readonly reply?: Uint8Array,
  ) {
    super(message);
  }

  /** It is undefined unless a handler has refused the request. */
  get problem(): Problem | undefined {
    const text = new TextDecoder().decode(this.reply);
    return text.startsWith('{"http_status":') ? (JSON.parse(text) as Problem) : undefined;
  }
}

/** The refusal of a handler. */
export interface Problem {
  http_status: number;
  error: string;
  message: string;
  detail: Record<string, unknown>;
}

/** What the client needs of a response from fetch(). */
export interface FetchResponse {
  status: number;
  headers: { get(name: string): string | null };
  body: { getReader(): { read(): Promise<{ value?: Uint8Array }> } } | null;
}

/** What a handler returns is a command, which is applied exactly once for its event. */
export type Handler = (event: ServiceEvent) => Result | Promise<Result>;
type Result = Uint8Array | string | undefined | void;

export interface ClientOptions {
  /** For Basic authentication. */
  auth?: { user: string; secret: string };
  /** Limits a request with all its retries. The default is 30 seconds. */
  timeoutMs?: number;
  /** Limits the wait for one member. The default is 5 seconds. */
  attemptTimeoutMs?: number;
  /** How long the service keeps a key, by default 10 minutes. Retries stop after half of it. */
  keyLifetimeMs?: number;
  /** For fetch(). With "include", a browser presents its certificate to other origins. */
  credentials?: "include" | "omit" | "same-origin";
  /** A fetch() that replaces the client's connections, and its use of TLS and of proxy variables. */
  fetch?(this: void, url: string, init: object): Promise<FetchResponse>;
}

export interface RequestOptions {
  signal?: AbortSignal;
  timeoutMs?: number;
}

export interface CallOptions extends RequestOptions {
  /**
   * An idempotency key. Of all calls with this key, from any process, only one is applied, and the
   * others get its result. Such calls are not batched.
   */
  key?: string;
}

export interface CallerOptions extends RequestOptions {
  /** The user for whom a front end makes the request. Such requests are not batched. */
  caller?: string;
}

/** How consume() runs its handler. Results reach the service in the order of their events. */
export interface WorkerOptions {
  /** The number of handlers that run at once. The default is 1. */
  concurrency?: number;
  /** Events with the same key are handled in order. Without it, only a concurrency of 1 is. */
  key?(this: void, event: ServiceEvent): string | number;
  /** How often a failing handler runs for one event. The default is 1. */
  attempts?: number;
  /** It doubles with each attempt, up to a minute. The default is 100. */
  retryDelayMs?: number;
  /** Returns the result of an event whose last attempt has failed. Without it, the loop ends. */
  onFailure?(this: void, event: ServiceEvent, error: unknown): Result | Promise<Result>;
}

/** A query's reply, and the last event that it reflects if the service has events. */
export interface Reading {
  reply: Uint8Array;
  cursor?: string;
}

/** An event. `position` and `timeMs` belong to its log entry, whose last event `endsEntry`. */
export interface ServiceEvent {
  cursor: string;
  sequence: number;
  position: number;
  timeMs: number;
  endsEntry: boolean;
  data: Uint8Array;
}

/** The service retains the events after `oldest`. `bytes` counts the unacknowledged ones. */
export interface EventStatus {
  oldest: string;
  newest: string;
  bytes: number;
  maxBytes: number;
  consumers: { name: string; cursor: string; lag: number }[];
}
