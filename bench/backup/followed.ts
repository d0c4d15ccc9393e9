/** Runs `kvnode backup --follow` beside a deployment. */
import { join } from "node:path";
import { Archive } from "#tools/cli/archive/archive.ts";
import { showTime } from "#tools/cli/archive/times.ts";
import { EXIT_WITH_PARENT, nodeCommand } from "../cluster/processes.ts";
import { BenchError } from "../runner/bench-error.ts";
import type { Session } from "../runner/session.ts";
import type { KvnodeDeployment } from "../systems/kvnode.ts";

const POLL_MS = 500;

/** Resolves once the base is stored. */
export async function followed(session: Session, { group }: KvnodeDeployment) {
  const place = join(await session.makeDirectory(), "archive");
  const line = ["backup", "--follow", place, "--node", `${group.leader}`];
  const words = [...EXIT_WITH_PARENT, ...nodeCommand().words, ...line];
  const writer = Bun.spawn(words, { stdio: ["ignore", "ignore", "pipe"], signal: session.signal });
  const errors = writer.stderr.text();

  /** Resolves with a time in the archive that follows all writes so far. */
  async function caughtUp(): Promise<string> {
    for (const nowMs = Date.now(); writer.exitCode === null; await Bun.sleep(POLL_MS)) {
      session.signal.throwIfAborted();
      const at = (await Archive.open(place).catch(() => undefined))?.end.mark.at ?? 0;
      if (at > nowMs) return showTime(at);
    }
    throw new BenchError(`kvnode backup --follow has exited. ${await errors}`);
  }

  await caughtUp();
  return {
    place,
    pid: writer.pid,
    caughtUp,
    async [Symbol.asyncDispose]() {
      writer.kill();
      await writer.exited;
    },
  };
}
