/** Reads another node's `GET /dump` as it arrives, because it may hold millions of keys. */

import { keyIn } from "#base/encoding/binary-keys.ts";
import { endOfCompleteMembers, memberTexts } from "#base/encoding/json-text.ts";
import { StreamConnection } from "#base/net/http-stream.ts";
import type { Sent } from "#core/contracts/interfaces/forward-port.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import type { HttpSender } from "./http-sender.ts";

/**
 * Yields the live entries of a worker's replica in batches. Any result other than `answer` is the
 * last.
 */
export async function* dumpOverHttp(
  to: string,
  partition: number,
  http: HttpSender,
): AsyncGenerator<Sent<readonly Entry[]>> {
  const request = { method: "GET", path: `/dump?partition=${partition}` };
  const connection = new StreamConnection();
  const stream = connection.open(to, { ...request, headers: http.headers });
  const reader = new DumpReader();
  try {
    for (;;) {
      const { done, value: bytes } = await connection.within(http.timeoutMs, stream.next());
      yield { kind: "answer", answer: reader.take(bytes ?? undefined) };
      if (done) return;
    }
  } catch {
    // A short dump or an error is not sent as a stream, so repeat the request in the ordinary way
    // if nothing has arrived.
    const isLost = reader.started || connection.signal.aborted;
    yield isLost ? { kind: "lost" } : await http.send(to, request, readDump);
  } finally {
    connection.abort();
  }
}

/** Parses a dump that arrives in pieces. */
export class DumpReader {
  readonly #decoder = new TextDecoder();
  /** What is not parsed yet. It starts with the opening brace or a comma. */
  #text = "";
  /**
   * The length that `#text` must reach before it is searched for complete entries again. The
   * threshold doubles each time, so that a large value is searched only a few times.
   */
  #searchAt = 0;
  started = false;

  /**
   * Adds bytes and returns the entries that are complete. Pass undefined at the end to get the
   * rest.
   */
  take(bytes: Uint8Array | undefined): Entry[] {
    this.started = true;
    this.#text += this.#decoder.decode(bytes, { stream: bytes !== undefined });
    if (bytes !== undefined && this.#text.length < this.#searchAt) return [];
    const body = this.#text.slice(1);
    const end = endOfCompleteMembers(body);
    if (end >= 0) this.#text = body.slice(end);
    this.#searchAt = 2 * this.#text.length;
    return end < 0 ? [] : readDump(`{${body.slice(0, end)}}`);
  }
}

function readDump(body: string): Entry[] {
  return [...memberTexts(body)].map(([key, text]) => {
    const members = memberTexts(text);
    const number = (name: string) => Number(members.get(name));
    return {
      key: members.has("keyBase64") ? keyIn(members) : key,
      value: members.get("value"),
      epoch: number("epoch"),
      sequence: number("version"),
    };
  });
}
