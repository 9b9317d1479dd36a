// The entry point for Node, whose fetch() cannot present a client certificate.

import { randomUUID } from "node:crypto";
import { type LookupAddress, lookup } from "node:dns";
import * as http from "node:http";
import * as https from "node:https";
import type { LookupFunction } from "node:net";
import type { Duplex } from "node:stream";
import { type ConnectionOptions, type TLSSocket, connect, createSecureContext } from "node:tls";

import { BaseClient } from "./client.js";
import { fetchPlatform } from "./fetch.js";
import { type Exchange, type OnSend, type Platform, readBody } from "./platform.js";
import { TunnelRefusal, openTunnel, proxyFor } from "./proxy.js";
import type { ClientOptions } from "./types.js";

export * from "./types.js";
export { named, text } from "./wire.js";

const MAX_FAILED_ADDRESSES = 64;

export interface NodeClientOptions extends ClientOptions {
  /** The authority (`ca`) and any client certificate (`cert` and `key`). */
  tls?: ConnectionOptions;
}

/** The proxy for a request, and the signal that ends it. */
interface Tunnel {
  proxy: http.RequestOptions;
  target: string;
  signal: AbortSignal;
}

/** With a tunnel in a request's options, it runs TLS through that. */
class SecureAgent extends https.Agent {
  createConnection(
    options: https.RequestOptions & { tunnel?: Tunnel },
    done: (error: Error | null, socket?: Duplex) => void,
  ): Duplex | undefined {
    const { tunnel } = options;
    if (!tunnel) return connect(options as ConnectionOptions);
    openTunnel(tunnel.proxy, tunnel.target, tunnel.signal).then(
      (socket) => done(null, connect({ ...(options as ConnectionOptions), socket })),
      done,
    );
    return undefined;
  }
}

function nodePlatform(tls?: ConnectionOptions): Platform {
  // A name may list the addresses of several members, some of which are silent.
  const common = { keepAlive: true, autoSelectFamily: true };
  const plain = new http.Agent(common);
  const secureContext = tls && createSecureContext(tls);
  const secure = new SecureAgent({ ...common, secureContext, ...tls });
  let failed: string[] = []; // IP:PORT, with the latest failure last

  /** Lists the addresses that have not failed first, and the one that failed last at the end. */
  function lookupFor(port: string): LookupFunction {
    const rank = (it: LookupAddress) => failed.indexOf(`${it.address}:${port}`);
    return (host, options, done) =>
      lookup(host, { ...options, all: true }, (error, found) => {
        if (error) return done(error, "", 0);
        const [first] = found.sort((a, b) => rank(a) - rank(b));
        return options.all ? done(null, found) : done(null, first.address, first.family);
      });
  }

  function leave(address: string) {
    failed = [...failed.filter((it) => it !== address), address].slice(-MAX_FAILED_ADDRESSES);
    const idle = [plain, secure].flatMap((agent) => Object.values(agent.freeSockets).flat());
    for (const socket of idle) socket?.destroy();
  }

  function send(url: URL, { body, ...exchange }: Exchange, onSend: OnSend) {
    const options = { ...exchange, lookup: lookupFor(url.port) };
    const isSecure = url.protocol === "https:";
    const proxy = proxyFor(url);
    const route = isSecure
      ? {
          agent: secure,
          tunnel: proxy && {
            proxy,
            target: `${url.hostname}:${url.port || 443}`,
            signal: options.signal,
          },
        }
      : {
          agent: plain,
          ...(proxy && {
            ...proxy,
            path: url.href,
            headers: { ...options.headers, ...proxy.headers, Host: url.host },
          }),
        };
    return new Promise<http.IncomingMessage>((resolve, reject) => {
      const request = (isSecure ? https : http).request(url, { ...options, ...route }, resolve);
      request
        .on("socket", (socket) => {
          const isOpen = isSecure
            ? (socket as TLSSocket).getFinished() !== undefined
            : !socket.pending;
          const onOpen = () => onSend(leave.bind(null, `${socket.remoteAddress}:${url.port}`));
          if (isOpen) onOpen();
          else socket.once(isSecure ? "secureConnect" : "connect", onOpen);
        })
        .on("error", reject)
        .on("close", () => reject(new Error("the connection was closed")))
        .end(body);
    });
  }

  return {
    requiresTls: tls !== undefined,
    resendsSilently: false,
    randomKey: randomUUID,
    stamp(headers, stamp) {
      headers["Tern-Stamp"] = stamp;
    },
    async exchange(url, exchange, onSend) {
      try {
        const response = await send(new URL(url), exchange, onSend);
        const header = (name: string) => response.headers[name]?.toString();
        return { status: response.statusCode ?? 0, header, body: await readBody(response) };
      } catch (error) {
        if (error instanceof TunnelRefusal && [403, 407].includes(error.status)) {
          return { status: error.status, header: () => undefined, body: new Uint8Array() };
        }
        throw error;
      }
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
    super(
      members,
      options,
      options.fetch
        ? { ...fetchPlatform(options, !!options.tls), randomKey: randomUUID }
        : nodePlatform(options.tls),
    );
  }
}
