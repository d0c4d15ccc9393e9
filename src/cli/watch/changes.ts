/** What changes at the nodes, one change at a time and for as long as anybody listens. */
import { CommandError } from "../../base/exit-code.ts";
import { elementTexts, memberTexts } from "../../base/json-text.ts";
import type { AnyNode } from "../any-node.ts";
import { refusalOfWrite } from "../at-leader.ts";
import { DeniedError, UntrustedError } from "../call-errors.ts";
import { type NodeClient, refuseController, withQuery } from "../node-client.ts";
import { printNote } from "../output.ts";
import { pause } from "../pause.ts";
import { readEvents, type ServerEvent } from "./server-events.ts";

export interface KeyChange {
  readonly event: "put" | "delete";
  /** All about it as one line of JSON, the value as it was written. */
  readonly text: string;
}

/** `catching-up` and `caught-up` enclose a gap. After `reset` the whole state follows. */
export interface Marker {
  readonly event: "catching-up" | "caught-up" | "reset";
  readonly text: string;
}

export type Change = KeyChange | Marker;

export interface Watched {
  readonly nodes: AnyNode;
  readonly prefix: string;
  /** First everything that stands; else only what changes from now on. */
  readonly state: boolean;
}

const RETRY_MS = 250;

/**
 * Goes on for ever, after a broken connection behind the last event and at whichever node answers.
 * The initial state counts as a gap, even if it is empty.
 * Throws CommandError where the first node refuses or does not answer, where the token is revoked,
 * and where no node can be trusted any more.
 */
export async function* watchChanges({ nodes, prefix, state }: Watched): AsyncGenerator<Change> {
  let after = state ? undefined : "now";
  let stream: ReadableStream<Uint8Array> | undefined = await open(nodes.client, prefix, after);
  await nodes.learn();
  let inGap = true;
  function* openGap(): Generator<Change> {
    if (!inGap) yield marker("catching-up");
    inGap = true;
  }
  yield marker("catching-up");
  for (;;) {
    const { url } = nodes.client;
    let isNew = true;
    for await (const event of stream === undefined ? [] : readEvents(stream)) {
      // Older nodes send `reset` unannounced.
      if (event.name === "catching-up" || event.name === "reset") yield* openGap();
      yield* changesIn(event);
      after = event.id ?? after;
      if (event.name !== "caught-up") continue;
      if (isNew) printNote(`Watching ${url}.`);
      if (inGap) yield marker("caught-up");
      [isNew, inGap] = [false, false];
    }
    if (stream !== undefined) {
      printNote(`The connection to ${url} has ended; continuing at any node that answers.`);
      yield* openGap();
    }
    nodes.skip();
    await pause(RETRY_MS);
    stream = await reopen(nodes, prefix, after);
  }
}

/** Undefined where the node can't go on now. */
async function reopen(nodes: AnyNode, prefix: string, after: string | undefined) {
  try {
    const stream = await open(nodes.client, prefix, after);
    nodes.admitted();
    return stream;
  } catch (error) {
    if (!(error instanceof CommandError) || error instanceof DeniedError) throw error;
    if (error instanceof UntrustedError && nodes.shutOut()) throw error;
    return undefined;
  }
}

async function open(
  client: NodeClient,
  prefix: string,
  after: string | undefined,
): Promise<ReadableStream<Uint8Array>> {
  const query = { ...(prefix === "" ? {} : { prefix }), ...(after === undefined ? {} : { after }) };
  const answer = await client.open(withQuery("/watch", query));
  if (answer instanceof ReadableStream) return answer;
  await refuseController(client, answer);
  throw refusalOfWrite(answer);
}

function changesIn({ name, data }: ServerEvent): readonly Change[] {
  switch (name) {
    case "put":
    case "delete":
      return [changeOf(name, data)];
    case "batch":
      return elementTexts(memberTexts(data).get("changes") ?? "[]").map((text, index, all) => {
        const members = memberTexts(text);
        const event = members.has("value") || members.has("base64") ? "put" : "delete";
        return withMore(changeOf(event, text), index < all.length - 1);
      });
    case "reset":
      return [marker("reset")];
    default:
      return [];
  }
}

function changeOf(event: "put" | "delete", text: string): KeyChange {
  return { event, text: `{"event":"${event}",${text.slice(1)}` };
}

function marker(event: Marker["event"]): Marker {
  return { event, text: `{"event":"${event}"}` };
}

const MORE = ',"more":true}';

/** Sets or clears `"more":true`, which says that the next line belongs to the same state. */
export function withMore({ event, text }: KeyChange, more: boolean): KeyChange {
  const members = text.slice(0, text.endsWith(MORE) ? -MORE.length : -1);
  return { event, text: members + (more ? MORE : "}") };
}

/**
 * Shows the initial state like one batch, without `catching-up` and `caught-up`: scripts expect
 * nothing but changes from an undisturbed watch. After a `reset` it is an ordinary gap.
 */
export async function* withPlainStart(changes: AsyncGenerator<Change>): AsyncGenerator<Change> {
  let last: KeyChange | undefined;
  for (let next = await changes.next(); !next.done; next = await changes.next()) {
    const change = next.value;
    if (change.event === "catching-up") continue;
    if (last !== undefined) yield withMore(last, change.event !== "caught-up");
    if (change.event === "reset") yield* [marker("catching-up"), change];
    if (change.event !== "put" && change.event !== "delete") break;
    last = change;
  }
  yield* changes;
}
