// The proxy variables, which Node's own agents ignore.

import * as http from "node:http";
import type { Socket } from "node:net";

const variable = (name: string) => process.env[name] || process.env[name.toUpperCase()] || "";

function bypassesProxy({ hostname, host }: URL): boolean {
  if (/^(localhost|127\.[\d.]+|\[::1\])$/.test(hostname)) return true;
  return variable("no_proxy")
    .toLowerCase()
    .split(/[\s,]+/)
    .map((it) => it.replace(/^\*?\./, ""))
    .some(
      (it) =>
        it === "*" || (it !== "" && [hostname, host].some((own) => `.${own}`.endsWith(`.${it}`))),
    );
}

/** The options for a request to the proxy of this member, if it has one. */
export function proxyFor(member: URL): http.RequestOptions | undefined {
  const name = `${member.protocol.slice(0, -1)}_proxy`;
  const address = variable(name);
  if (!address || bypassesProxy(member)) return undefined;
  const proxy = new URL(address.includes("://") ? address : `http://${address}`);
  if (proxy.protocol !== "http:")
    throw new TypeError(`${name} must be http://HOST:PORT; or set no_proxy, or fetch`);
  const login = Buffer.from(decodeURIComponent(`${proxy.username}:${proxy.password}`));
  return {
    hostname: proxy.hostname.replace(/[[\]]/g, ""),
    port: proxy.port || 80,
    headers: proxy.username ? { "Proxy-Authorization": `Basic ${login.toString("base64")}` } : {},
  };
}

export class TunnelRefusal extends Error {
  constructor(readonly status: number) {
    super(`the proxy has refused a tunnel with HTTP ${status}`);
  }
}

export function openTunnel(
  proxy: http.RequestOptions,
  target: string,
  signal?: AbortSignal,
): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const headers = { ...proxy.headers, Host: target };
    http
      .request({ ...proxy, headers, method: "CONNECT", path: target, agent: false, signal })
      .on("connect", ({ statusCode = 0 }, socket) => {
        if (statusCode === 200) return resolve(socket);
        socket.destroy();
        reject(new TunnelRefusal(statusCode));
      })
      .on("error", reject)
      .end();
  });
}
