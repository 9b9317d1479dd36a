// What differs between Node and browsers.

const MAX_RESPONSE = 256 << 20;

export interface Exchange {
  method: string;
  headers: Record<string, string>;
  body?: Uint8Array;
  signal: AbortSignal;
}

export interface Response {
  status: number;
  header(name: string): string | undefined;
  body: Uint8Array;
}

export type OnSend = (leave?: () => void) => void;

export interface Platform {
  requiresTls: boolean;
  /** Whether exchange() may send a request twice without saying so. */
  resendsSilently: boolean;
  /** Adds a stamp to the headers of a request. */
  stamp(headers: Record<string, string>, stamp: string): void;
  /**
   * Calls `onSend` before the first byte of the request can leave. The function that it may pass
   * there makes later requests avoid the server that this one has reached.
   */
  exchange(url: string, exchange: Exchange, onSend: OnSend): Promise<Response>;
  randomKey(): string;
  close?(): void;
}

export async function readBody(source: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const chunks = [];
  let size = 0;
  for await (const chunk of source) {
    chunks.push({ chunk, offset: size });
    size += chunk.length;
    if (size > MAX_RESPONSE) throw new RangeError("the response is too long");
  }
  const body = new Uint8Array(size);
  for (const { chunk, offset } of chunks) body.set(chunk, offset);
  return body;
}
