// The entry point for browsers, which manage authorities and client certificates themselves.

import { BaseClient } from "./client.js";
import { fetchPlatform } from "./fetch.js";
import type { ClientOptions } from "./types.js";

export * from "./types.js";
export { named, text } from "./wire.js";

export interface BrowserClientOptions extends ClientOptions {
  /** Only Node uses it. A program for Node gets these types if it is bundled. */
  tls?: object;
}

/**
 * A client of one cluster. Requests reject with TernError, and text is sent as UTF-8.
 *
 * Browsers resend requests by themselves, so a call that was sent never ends as `not_applied`.
 */
export class Client extends BaseClient {
  /** `members` are HOST:PORT or URLs of the HTTP API, in a list or separated by commas. */
  constructor(members: string | readonly string[], options: BrowserClientOptions = {}) {
    super(members, options, fetchPlatform(options));
  }
}
