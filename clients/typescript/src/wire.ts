// The formats of docs/protocol/56-http.md. Decoders throw if their input is malformed.

import { type EventStatus, type ServiceEvent, type Status, TernError } from "./types.js";

export const BATCH_TYPE = "application/vnd.tern.batch";
export const EVENTS_TYPE = "application/vnd.tern.events";
export const MAX_BODY = 1 << 20;
export const MAX_QUERY = 64 << 10;
export const MAX_BATCH_ITEMS = 1024;
/** A batch aims at half of the limit for its replies. */
export const BATCH_REPLY_BYTES = 8 << 20;
/** The result of an item whose reply did not fit the response to its batch. */
export const BATCH_FULL = Symbol("batch full");
export const ITEM_HEADER = 4;
const RESULT_HEADER = 6;
const EVENT_HEADER = 40;

export const CURSOR = /^(0|[0-9]{1,20}-[0-9a-f]{16})$/;
export const KEY = /^[!-~]([ -~]{0,253}[!-~])?$/;
export const CONSUMER = /^[\w-][\w.-]{0,63}$/;
const STATUSES: Status[] = ["not_applied", "outcome_unknown", "failed", "reply_lost"];

const decoder = new TextDecoder();

/** Decodes a reply or an event's data as UTF-8. */
export function text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Returns the bytes that call a handler, such as a worker's result. */
export function named(name: string, args: object = {}): Uint8Array {
  if (!/^[A-Za-z]\w{0,63}$/.test(name)) {
    const rule = "a name of 1 to 64 letters, digits and underscores";
    throw new TernError("invalid", "not_applied", `${JSON.stringify(name)} is not ${rule}`);
  }
  const request = new TextEncoder().encode(`?NAME?${name} ${JSON.stringify(args)}`);
  request[0] = 0xf7;
  request[5] = 0x9c;
  return request;
}

export function expect(condition: boolean): asserts condition {
  if (!condition) throw new RangeError("the response is malformed");
}

export function encodeBatch(items: Uint8Array[]): Uint8Array {
  const batch = new Uint8Array(items.reduce((size, item) => size + ITEM_HEADER + item.length, 0));
  const view = new DataView(batch.buffer);
  let offset = 0;
  for (const item of items) {
    view.setUint32(offset, item.length, true);
    batch.set(item, offset + ITEM_HEADER);
    offset += ITEM_HEADER + item.length;
  }
  return batch;
}

function* records(body: Uint8Array, headerSize: number, lengthOffset: number) {
  for (let end = 0; end < body.length;) {
    const header = new DataView(body.buffer, body.byteOffset + end, headerSize);
    const begin = end + headerSize;
    end = begin + header.getUint32(lengthOffset, true);
    expect(end <= body.length);
    yield { header, data: body.slice(begin, end) };
  }
}

export function refusedError(reply: Uint8Array): TernError {
  const message = `the service has refused the request: ${text(reply.subarray(0, 2048))}`;
  return new TernError("refused", "not_applied", message, undefined, reply);
}

export function decodeError(body: Uint8Array): TernError {
  const it = JSON.parse(text(body)) as Record<string, string | undefined>;
  if (it.reply_base64 !== undefined) {
    return refusedError(Uint8Array.from(atob(it.reply_base64), (byte) => byte.charCodeAt(0)));
  }
  const status = STATUSES.find((each) => each === it.status);
  expect(typeof it.error === "string" && status !== undefined);
  return new TernError(it.error, status, String(it.message), it.oldest);
}

function decodeFailedItem(body: Uint8Array): unknown {
  const error = decodeError(body);
  return (JSON.parse(text(body)) as { batch_full?: boolean }).batch_full ? BATCH_FULL : error;
}

export function decodeResults(body: Uint8Array, count: number): unknown[] {
  const results = Array.from(records(body, RESULT_HEADER, 0), ({ header, data }) =>
    header.getUint16(4, true) === 200 ? data : decodeFailedItem(data),
  );
  expect(results.length === count);
  return results;
}

export function decodeEvents(body: Uint8Array, after?: string): ServiceEvent[] {
  let previous = after === undefined ? undefined : parseInt(after, 10);
  return Array.from(records(body, EVENT_HEADER, 32), ({ header, data }) => {
    const sequence = Number(header.getBigUint64(0, true));
    expect(previous === undefined || sequence === previous + 1);
    previous = sequence;
    return {
      cursor: `${sequence}-${header.getBigUint64(8, true).toString(16).padStart(16, "0")}`,
      sequence,
      position: Number(header.getBigInt64(16, true)),
      timeMs: Number(header.getBigInt64(24, true) / 1_000_000n),
      endsEntry: (header.getUint32(36, true) & 1) !== 0,
      data,
    };
  });
}

export function decodeEventStatus(body: Uint8Array): EventStatus {
  const { max_bytes, ...rest } = JSON.parse(text(body)) as EventStatus & { max_bytes: number };
  expect(Array.isArray(rest.consumers));
  return { ...rest, maxBytes: max_bytes };
}
