/** Converts the client library's watch stream to the lines that `kvnode watch` prints. */

import { elementTexts, memberTexts } from "#base/encoding/json-text.ts";
import { CommandError } from "#base/process/exit-code.ts";
import { readEvents, type StreamEvent } from "../../client/event-stream.ts";
import { pathWith } from "../../client/keys.ts";
import { NodeOrder } from "../../client/rounds.ts";
import { CATCHING_UP, followWatch, type WatchSource } from "../../client/watch.ts";
import { printNote } from "../io/output.ts";
import { DeniedError, UntrustedError } from "../nodes/errors.ts";
import { type NodeClient, refuseController } from "../nodes/node-client.ts";
import { refusal } from "../nodes/replies.ts";
import { discoverNodes } from "../nodes/retry.ts";

export interface KeyChange {
  readonly event: "put" | "delete";
  /** The change as one line of JSON, with the value exactly as it was written. */
  readonly text: string;
}

/**
 * `catching-up` and `caught-up` enclose a gap, in which changes may be skipped or merged. After
 * `reset` the whole state follows.
 */
export interface Notice {
  readonly event: "catching-up" | "caught-up" | "reset";
  readonly text: string;
}

export type Change = KeyChange | Notice;

const BACKOFF = { minMs: 250, maxMs: 250 };

/**
 * Yields changes forever. If `state` is set, the existing keys come first. The start is always
 * enclosed in `catching-up` and `caught-up`, even if it has no keys. After a lost connection, the
 * watch resumes at any reachable node. Throws if the first request fails, if the token is revoked,
 * or if TLS fails at every node.
 */
export async function* watchChanges(
  client: NodeClient,
  prefix: string,
  state: boolean,
): AsyncGenerator<Change> {
  const after = state ? undefined : "now";
  let inGap = true;
  await client.connect();
  yield notice("catching-up");
  for await (const event of followWatch(sourceOf(client, prefix), { after })) {
    if (event.event === "caught-up" && !inGap) continue;
    if (event.event === "caught-up" || event.event === "catching-up")
      inGap = event.event === "catching-up";
    yield* changesIn(event);
  }
}

function sourceOf(client: NodeClient, prefix: string): WatchSource {
  const nodes = new NodeOrder([client.url]);
  /** The nodes at which TLS has failed since the last successful connection. */
  const untrusted = new Set<string>();
  let hasStarted = false;
  return {
    nodes,
    backoff: BACKOFF,
    async *eventsAt(node, after) {
      const at = client.at(node);
      const answer = await at.open(pathWith("/watch", { prefix: prefix || null, after }));
      if (!(answer instanceof ReadableStream)) {
        await refuseController(at, answer);
        throw refusal(answer);
      }
      untrusted.clear();
      if (!hasStarted) await discoverNodes(nodes, client);
      hasStarted = true;
      yield* eventsWithNotes(node, answer);
    },
    classify(node, error) {
      if (!hasStarted || !(error instanceof CommandError) || error instanceof DeniedError) {
        return "fatal";
      }
      if (error instanceof UntrustedError) untrusted.add(node);
      return untrusted.size >= nodes.known.size ? "fatal" : "transient";
    },
  };
}

/** Yields the events of one connection, and reports on stderr when it is live and when it ends. */
async function* eventsWithNotes(node: string, stream: ReadableStream<Uint8Array>) {
  let isLive = false;
  try {
    for await (const event of readEvents(stream)) {
      if (event.event === "caught-up" && !isLive) printNote(`Watching ${node}.`);
      isLive ||= event.event === "caught-up";
      yield event;
    }
  } catch {
    // A broken or silent stream is handled like one that has ended.
  }
  printNote(`The connection to ${node} has ended; resuming at any reachable node.`);
  yield CATCHING_UP;
}

function changesIn({ event: name, data }: StreamEvent): readonly Change[] {
  if (name === "put" || name === "delete") return [changeOf(name, data)];
  if (name === "catching-up" || name === "caught-up" || name === "reset") return [notice(name)];
  if (name !== "batch") return [];
  return elementTexts(memberTexts(data).get("changes") ?? "[]").map((text, index, all) => {
    const members = memberTexts(text);
    const isPut = ["value", "base64", "type"].some((field) => members.has(field));
    return withMore(changeOf(isPut ? "put" : "delete", text), index < all.length - 1);
  });
}

function changeOf(event: "put" | "delete", text: string): KeyChange {
  return { event, text: `{"event":"${event}",${text.slice(1)}` };
}

function notice(event: Notice["event"]): Notice {
  return { event, text: `{"event":"${event}"}` };
}

const MORE = ',"more":true}';

/** Sets or clears `"more":true`, which means that the next line belongs to the same state. */
export function withMore({ event, text }: KeyChange, more: boolean): KeyChange {
  const members = text.slice(0, text.endsWith(MORE) ? -MORE.length : -1);
  return { event, text: members + (more ? MORE : "}") };
}

/**
 * Prints the initial state as one batch of changes, without the `catching-up` and `caught-up`
 * notices. Scripts expect only changes from a watch that is never interrupted. If the watch starts
 * with a `reset`, the notices are kept.
 */
export async function* withPlainStart(changes: AsyncGenerator<Change>): AsyncGenerator<Change> {
  let last: KeyChange | undefined;
  for (let next = await changes.next(); !next.done; next = await changes.next()) {
    const change = next.value;
    if (change.event === "catching-up") continue;
    if (last !== undefined) yield withMore(last, change.event !== "caught-up");
    if (change.event === "reset") yield* [notice("catching-up"), change];
    if (change.event !== "put" && change.event !== "delete") break;
    last = change;
  }
  yield* changes;
}
