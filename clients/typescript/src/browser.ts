// The entry point for browsers, which manage authorities and client certificates themselves.

import { BaseClient } from "./client.js";
import { type Platform, readBody } from "./platform.js";
import type { ClientOptions } from "./types.js";

export * from "./types.js";
export { text } from "./wire.js";

async function* chunks(response: Response): AsyncGenerator<Uint8Array> {
  const reader = response.body?.getReader();
  for (let chunk; (chunk = (await reader?.read())?.value);) yield chunk;
}

export interface BrowserClientOptions extends ClientOptions {
  /** As for fetch(). With "include", the browser presents its certificate to other origins. */
  credentials?: RequestCredentials;
}

function browserPlatform(credentials?: RequestCredentials): Platform {
  return {
    requiresTls: false,
    resendsSilently: true,
    randomKey: () => crypto.getRandomValues(new Uint32Array(4)).join("-"),
    stamp(headers, stamp) {
      // An older gateway does not allow other origins to send Tern-Stamp.
      headers.Accept = `${headers.Accept ?? "*/*"};tern-stamp=${stamp}`;
    },
    async exchange(url, exchange, onSend) {
      onSend();
      const body = exchange.body as BodyInit | undefined;
      const response = await fetch(url, { ...exchange, body, credentials, redirect: "error" });
      const header = (name: string) => response.headers.get(name) ?? undefined;
      return { status: response.status, header, body: await readBody(chunks(response)) };
    },
  };
}

/**
 * A client of one cluster. Requests reject with TernError, and text is sent as UTF-8.
 *
 * Browsers resend requests by themselves, so a call that was sent never ends as `not_applied`.
 */
export class Client extends BaseClient {
  /** `members` are HOST:PORT or URLs of the HTTP API, in a list or separated by commas. */
  constructor(members: string | readonly string[], options: BrowserClientOptions = {}) {
    super(members, options, browserPlatform(options.credentials));
  }
}
