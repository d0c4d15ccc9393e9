/**
 * Isolates a run with network faults in its own network, mount and PID namespaces. The run cannot
 * reach the host's network, and the kernel removes everything it created, however it ends.
 */
import { spawnSync } from "node:child_process";
import { readFileSync, readlinkSync } from "node:fs";

const NETWORK = "/proc/self/ns/net";
/** The variable that tells the isolated process the ID of the outer network namespace. */
const OUTSIDE = "KVNODE_TORTURE_OUTSIDE";
/** `setpriv` kills the run when its parent exits, for whatever reason. */
const ENTER = [
  ...["setpriv", "--pdeathsig", "KILL"],
  ...["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"],
];

/** Whether this process is running in the isolated namespaces. */
export function isIsolated(): boolean {
  const outside = process.env[OUTSIDE];
  return outside !== undefined && outside !== readlinkSync(NETWORK);
}

/** Returns a short reason why namespaces are unavailable, or undefined if they are available. */
export function whyNoNamespaces(): string | undefined {
  if (process.platform !== "linux") return "only Linux has network namespaces";
  if (process.getuid?.() !== 0) return "only root can create network namespaces";
  for (const program of ["setpriv", "unshare", "ip", "nft"]) {
    if (Bun.which(program) === null) return `${program} is not installed`;
  }
  const rule = "add table bridge probe";
  const [command = "", ...words] = [...ENTER, "nft", rule];
  const { status, stderr } = spawnSync(command, words, { encoding: "utf8" });
  return status === 0 ? undefined : (stderr.trim().split("\n")[0] ?? "permission denied");
}

/** Reruns the current command in new namespaces and returns its exit code. */
export async function runIsolated(): Promise<number> {
  const environment = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
  const child = Bun.spawn([...ENTER, process.execPath, ...process.argv.slice(1)], {
    env: {
      ...Object.fromEntries(environment),
      [OUTSIDE]: readlinkSync(NETWORK),
      // Host names change their addresses during a run. The container image has the same setting.
      BUN_CONFIG_DNS_TIME_TO_LIVE_SECONDS: "0",
    },
    stdio: ["inherit", "inherit", "inherit"],
  });
  // `unshare` does not forward signals. A duplicate of the terminal's signal is harmless.
  const forward = (signal: NodeJS.Signals) => {
    for (const pid of childrenOf(child.pid)) process.kill(pid, signal);
  };
  process.on("SIGINT", forward).on("SIGTERM", forward);
  return await child.exited;
}

function childrenOf(pid: number): readonly number[] {
  try {
    const text = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
    return text.split(" ").filter(Boolean).map(Number);
  } catch {
    return [];
  }
}
