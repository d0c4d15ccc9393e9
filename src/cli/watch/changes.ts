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

export interface Change {
  /** `reset`: what was told before may have gone without a word; everything that stands follows. */
  readonly event: "put" | "delete" | "reset";
  /** All about it as one line of JSON, the value as it was written. */
  readonly text: string;
}

export interface Watched {
  readonly nodes: AnyNode;
  readonly prefix: string;
  /** First everything that stands; else only what changes from now on. */
  readonly state: boolean;
}

const RETRY_MS = 250;

/**
 * Goes on for ever, after a broken connection behind the last event and at whichever node answers.
 * Throws CommandError where the first node refuses or does not answer, where the token is revoked,
 * and where no node can be trusted any more.
 */
export async function* watchChanges({ nodes, prefix, state }: Watched): AsyncGenerator<Change> {
  let after = state ? undefined : "now";
  let stream: ReadableStream<Uint8Array> | undefined = await open(nodes.client, prefix, after);
  await nodes.learn();
  for (;;) {
    const { url } = nodes.client;
    let isNew = true;
    for await (const event of stream === undefined ? [] : readEvents(stream)) {
      yield* changesIn(event);
      after = event.id;
      if (isNew && event.name === "caught-up") {
        printNote(`Watching ${url}.`);
        isNew = false;
      }
    }
    if (stream !== undefined)
      printNote(`The connection to ${url} is broken; going on at whichever node answers.`);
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
      return elementTexts(memberTexts(data).get("changes") ?? "[]").map((text) => {
        const members = memberTexts(text);
        return changeOf(members.has("value") || members.has("base64") ? "put" : "delete", text);
      });
    case "reset":
      return [{ event: "reset", text: '{"event":"reset"}' }];
    default:
      return [];
  }
}

function changeOf(event: "put" | "delete", text: string): Change {
  return { event, text: `{"event":"${event}",${text.slice(1)}` };
}
