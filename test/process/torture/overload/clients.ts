/** The clients of an overload. They discard the replies, so that the nodes are the bottleneck. */
import { connect } from "node:net";
import { type Random, randomBelow } from "#base/random.ts";
import { bytesOf, SELECT } from "./requests.ts";

/** The last reply of each pipeline, by which a client knows its end without parsing it. */
const END = "end-of-pipeline";
const HANG_UP_MS_MAX = 2_000;

export const MANNERS = ["read", "never read", "disconnect"] as const;
export type Manner = (typeof MANNERS)[number];

export interface Client {
  readonly random: Random;
  readonly stop: AbortSignal;
  /** Called for each pipeline or HTTP request that was answered in full. */
  answered(): void;
}

/** Sends the pipeline again and again. Reconnects if the node closes the connection. */
export async function repeatPipeline(
  port: number,
  pipeline: Buffer,
  manner: Manner,
  { random, stop, answered }: Client,
): Promise<void> {
  while (!stop.aborted) {
    const socket = connect({ host: "127.0.0.1", port, signal: stop });
    const closed = new Promise((resolve) => socket.on("error", () => {}).on("close", resolve));
    const send = () => {
      socket.write(pipeline);
      socket.write(bytesOf([["ECHO", END]]));
    };
    socket.write(bytesOf([SELECT]));
    send();
    if (manner === "read") {
      let tail = "";
      socket.on("data", (bytes: Buffer) => {
        tail = (tail + bytes.subarray(-32).toString("latin1")).slice(-32);
        if (!tail.endsWith(`${END}\r\n`)) return;
        answered();
        send();
      });
    } else if (manner === "disconnect") {
      await Bun.sleep(randomBelow(random, HANG_UP_MS_MAX));
      socket.destroy();
    }
    await closed;
    await Bun.sleep(20);
  }
}

export async function repeatGet(url: string, { stop, answered }: Client): Promise<void> {
  while (!stop.aborted) {
    try {
      const answer = await fetch(url, { signal: stop });
      await answer.body?.pipeTo(new WritableStream());
      if (answer.ok) answered();
      else await Bun.sleep(20);
    } catch {
      // The load has ended, or the node cut off a response that was read too slowly.
      await Bun.sleep(20);
    }
  }
}

/** Keeps one core busy. It ends by itself, in case the torture run is killed. */
export async function occupyCore(durationMs: number, stop: AbortSignal): Promise<void> {
  const loop = `const end = Date.now() + ${durationMs}; while (Date.now() < end);`;
  await Bun.spawn([process.execPath, "-e", loop], { signal: stop, killSignal: "SIGKILL" }).exited;
}
