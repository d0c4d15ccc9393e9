/**
 * A local port that drops packets, like a silent network partition. Its process is stopped and its
 * accept queue is full, so Linux drops new connection attempts.
 */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { connect } from "node:net";
import { waitUntil } from "../runner/wait-until.ts";

export interface BlackHole {
  readonly address: string;
  /** The number of this process's pending connection attempts to it. */
  halfOpen(): number;
  close(): void;
}

/** More than the accept backlog of any runtime. */
const CONNECTION_ATTEMPTS = 1_000;
const LISTENER = `
  const server = require("node:net").createServer();
  server.listen(0, "127.0.0.1", () => console.log(server.address().port));
`;
/** The state of a socket in /proc/net/tcp. */
const SYN_SENT = "02";

export async function openBlackHole(): Promise<BlackHole> {
  const child = Bun.spawn([process.execPath, "-e", LISTENER], { stdout: "pipe" });
  const { value } = await child.stdout.getReader().read();
  const port = Number(Buffer.from(value ?? []).toString());
  child.kill("SIGSTOP");
  await waitUntil(() => /\) T /.test(readFileSync(`/proc/${child.pid}/stat`, "utf8")), {
    what: "the listener to stop",
  });

  const remote = `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
  const halfOpen = () => {
    // The table also lists other processes, which may be retrying a port that was free before.
    const own = new Set(readdirSync("/proc/self/fd").map(inodeOf));
    const rows = readFileSync("/proc/self/net/tcp", "utf8")
      .split("\n")
      .map((line) => line.trim().split(/\s+/))
      .filter((row) => row[2]?.endsWith(remote) && row[3] === SYN_SENT && own.has(row[9]));
    // The table is not a snapshot: it can list a socket twice while other sockets are opened.
    return new Set(rows.map((row) => row[9])).size;
  };

  const sockets = Array.from({ length: CONNECTION_ATTEMPTS }, () => {
    return connect({ host: "127.0.0.1", port }).on("error", () => {});
  });
  const pending = () => sockets.filter(({ connecting }) => connecting).length;
  // Attempts that have not been made or reported yet would otherwise be destroyed below.
  await waitUntil(() => pending() > 0 && pending() === halfOpen(), { what: "a full queue" });
  for (const socket of sockets.filter(({ connecting }) => connecting)) socket.destroy();
  await waitUntil(() => halfOpen() === 0, { what: "the failed connection attempts to close" });
  return {
    address: `http://127.0.0.1:${port}`,
    halfOpen,
    close() {
      for (const socket of sockets) socket.destroy();
      child.kill("SIGKILL");
    },
  };
}

function inodeOf(descriptor: string): string | undefined {
  return statSync(`/proc/self/fd/${descriptor}`, { throwIfNoEntry: false })?.ino.toString();
}
