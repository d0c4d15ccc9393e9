/** A fake node for states that are hard to produce in a real one, to test how commands react. */
import { onTestFinished } from "bun:test";
import { serveLocally } from "./local-server.ts";

export interface ScriptedNode {
  readonly url: string;
  /** Method and path of every request so far. */
  readonly asked: readonly string[];
  stop(): Promise<void>;
}

/** A valid `/status` response with these fields. */
export function statusOf(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return {
    node: "n",
    address: null,
    role: "follower",
    leader: null,
    epoch: 1,
    synced: false,
    empty: false,
    watermark: 0,
    commitWatermark: 0,
    writeQuorum: 1,
    minDelay: "0ms",
    maxDelay: "0ms",
    keys: 0,
    followers: [],
    members: [],
    possibleLoss: [],
    ...fields,
  };
}

/** Serves what `answer` returns for a method and path, or 404, until the test ends. */
export function startScriptedNode(
  answer: (call: string, url: string) => Response | undefined,
): ScriptedNode {
  const asked: string[] = [];
  const server = serveLocally((request) => {
    const call = `${request.method} ${new URL(request.url).pathname}`;
    asked.push(call);
    return answer(call, url) ?? Response.json({ error: "not_found" }, { status: 404 });
  });
  onTestFinished(() => server.stop(true));
  const url: string = server.url.origin;
  return { url, asked, stop: () => server.stop(true) };
}
