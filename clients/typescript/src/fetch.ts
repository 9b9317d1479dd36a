// The platform for browsers, and for a fetch() that the caller supplies.

import { type Platform, readBody } from "./platform.js";
import type { ClientOptions, FetchResponse } from "./types.js";

async function* chunks(response: FetchResponse): AsyncGenerator<Uint8Array> {
  const reader = response.body?.getReader();
  for (let chunk; (chunk = (await reader?.read())?.value);) yield chunk;
}

export function fetchPlatform(options: ClientOptions, requiresTls = false): Platform {
  const { credentials } = options;
  return {
    requiresTls,
    resendsSilently: true,
    randomKey: () => crypto.getRandomValues(new Uint32Array(4)).join("-"),
    stamp(headers, stamp) {
      // An older gateway does not allow other origins to send Tern-Stamp.
      headers.Accept = `${headers.Accept ?? "*/*"};tern-stamp=${stamp}`;
    },
    async exchange(url, exchange, onSend) {
      onSend();

      const send: NonNullable<ClientOptions["fetch"]> = options.fetch ?? fetch;
      const response = await send(url, { ...exchange, credentials, redirect: "error" });
      const header = (name: string) => response.headers.get(name) ?? undefined;
      return { status: response.status, header, body: await readBody(chunks(response)) };
    },
  };
}
