// The entry point for Node, whose fetch() cannot present a client certificate.

import { randomUUID } from "node:crypto";
import http from "node:http";
import https from "node:https";
import { type ConnectionOptions, createSecureContext } from "node:tls";

import { BaseClient } from "./client.js";
import { type Platform, readBody } from "./platform.js";
import type { ClientOptions } from "./types.js";

export * from "./types.js";
export { text } from "./wire.js";

export interface NodeClientOptions extends ClientOptions {
  /** The authority (`ca`) and any client certificate (`cert` and `key`). */
  tls?: ConnectionOptions;
}

function nodePlatform(tls?: ConnectionOptions): Platform {
  const plain = new http.Agent({ keepAlive: true });
  const secureContext = tls && createSecureContext(tls);
  const secure = new https.Agent({ keepAlive: true, secureContext, ...tls });
  return {
    requiresTls: tls !== undefined,
    resendsSilently: false,
    randomKey: randomUUID,
    stamp(headers, stamp) {
      headers["Tern-Stamp"] = stamp;
    },
    async exchange(url, { body, ...options }, onSend) {
      const isSecure = url.startsWith("https:");
      const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
        (isSecure ? https : http)
          .request(url, { ...options, agent: isSecure ? secure : plain }, resolve)
          .on("socket", (socket) => {
            if (socket.pending) socket.once(isSecure ? "secureConnect" : "connect", onSend);
            else onSend();
          })
          .on("error", reject)
          .on("close", () => reject(new Error("the connection was closed")))
          .end(body);
      });
      const header = (name: string) => response.headers[name]?.toString();
      return { status: response.statusCode ?? 0, header, body: await readBody(response) };
    },
    close() {
      plain.destroy();
      secure.destroy();
    },
  };
}

/** A client of one cluster. Requests reject with TernError, and text is sent as UTF-8. */
export class Client extends BaseClient {
  /** `members` are HOST:PORT or URLs of the HTTP API, in a list or separated by commas. */
  constructor(members: string | readonly string[], options: NodeClientOptions = {}) {
    super(members, options, nodePlatform(options.tls));
  }
}
