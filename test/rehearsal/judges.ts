/** What is checked about the processes: their stops, their memory and their logs. */
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { isGone } from "../support/processes/kvnode-process.ts";
import { logged } from "../support/processes/nodes.ts";
import type { Deployment, Machine } from "./deployment.ts";
import { eventually } from "./eventually.ts";

const STOP_MS = 2000;
/** A stop may also take as long as a node waits for its handover and its pending writes. */
const HANDOVER_MS = { leader: 2000, worker: 5000 } as Readonly<Record<string, number>>;
const PENDING_WRITES_MS = 1500;

/** Sends SIGTERM. The process must end by itself, in time, and with the exit code 0. */
export async function stop(deployment: Deployment, machine: Machine): Promise<void> {
  const node = deployment.processOf(machine);
  const { role } = await deployment.status(machine);
  const clocks = [node.pid, process.pid].map(cpuWaitSinceNow);
  const startMs = performance.now();
  node.kill("SIGTERM");
  let tookMs = 0;
  const hasExited = () => {
    if (isGone(node.pid)) return;
    // On a busy machine, both the node and this observer wait for a CPU.
    tookMs = performance.now() - startMs - clocks.reduce((sum, waitedMs) => sum + waitedMs(), 0);
    assert.fail(node.stdout().slice(-1000));
  };
  await eventually(`${machine.id} to exit`, hasExited, { intervalMs: 50 });
  const { code, stderr } = await node.finished;
  assert.equal(code, 0, stderr);
  const imageMs = Number(logged(node, "image.saved")[0]?.elapsedMs ?? 0);
  const allowedMs = STOP_MS + (HANDOVER_MS[role] ?? 0) + PENDING_WRITES_MS + imageMs;
  const image = logged(node, "image.unsaved")[0]?.reason ?? `The image took ${imageMs} ms.`;
  deployment.announce(`${machine.id} stopped in ${Math.round(tookMs)} ms. ${image}`);
  const log = node.stdout().slice(-1000);
  assert(tookMs <= allowedMs, `${machine.id} took ${tookMs} of ${allowedMs} ms to stop:\n${log}`);
}

/** Measures how long a process's main thread has been ready to run without getting a CPU. */
function cpuWaitSinceNow(pid: number): () => number {
  const read = () => Number(procFile(pid, "schedstat").split(" ")[1] ?? 0) / 1e6;
  const beforeMs = read();
  return () => read() - beforeMs;
}

/** Restarts, elections and rebuilds may exceed the bound for a while, by as much as the limit. */
export async function checkMemory(deployment: Deployment): Promise<void> {
  const { maxMemoryMib } = deployment.size;
  // The bound of docs/reference/limits.md, which holds from 256 MiB up.
  const boundMib = 1.25 * Math.max(256, maxMemoryMib) + 64;
  for (const machine of deployment.all) {
    const expectAtMost = (field: string, mibMax: number) => {
      const status = procFile(deployment.processOf(machine).pid, "status");
      const mib = Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1] ?? 0) / 1024;
      assert(mib <= mibMax, `${field} of ${machine.id} is ${mib} MiB, above ${mibMax}`);
    };
    await eventually("memory to return", () => expectAtMost("VmRSS", boundMib));
    expectAtMost("VmHWM", boundMib + maxMemoryMib);
  }
}

/** No process has reported an error, other than the loss that the operator has accepted. */
export function checkLogs({ history }: Deployment): void {
  for (const node of history) {
    const lines = node.stdout().split("\n");
    const errors = lines.filter((line) => line.includes('"severity":"error"'));
    const unexpected = errors.filter((line) => !line.includes('"possible.loss"'));
    assert.equal(unexpected.join("\n") + node.stderr(), "", `${node.id} has reported errors`);
  }
}

/** Empty on systems other than Linux. */
export function procFile(pid: number, name: string): string {
  const path = `/proc/${pid}/${name}`;
  return existsSync(path) ? readFileSync(path, "utf8") : "";
}
