/**
 * Judges what a write waits for during a backup. Elapsed time depends on the machine's other load,
 * so it counts the CPU time that each node's main thread uses between the request and its reply.
 */
import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { median } from "simple-statistics";
import { OK, type Wire } from "../redis/wire.ts";
import { openAsAdmin } from "./bulk-data.ts";
import type { Deployment, Machine } from "./deployment.ts";
import { procFile } from "./judges.ts";

const WRITES_BEFORE = 50;
const PAUSE_MS = 5;
/** The median write may take this multiple of its undisturbed CPU time, and meet one step. */
const FACTOR = 2;
const STEP_MS = 2;
/** A write that waits for a CPU, a disk or a link meets more steps: the pacer takes a fifth. */
const PACED_SHARE = 0.2;

interface Write {
  readonly elapsedMs: number;
  /** By machine. */
  readonly cpuMs: readonly number[];
  /** The size of the unfinished backup at the reply. */
  readonly savedBytes: number;
}

/** Runs `kvnode backup` against this machine, while a Redis client writes there. */
export async function backUpBesideWrites(deployment: Deployment, machine: Machine, file: string) {
  using wire = await openAsAdmin(deployment, machine);
  const before = await writeWhile(deployment, wire, (count) => count < WRITES_BEFORE);
  let isRunning = true;
  const backup = deployment.kvnode(`backup ${file} --node ${machine.url}`).finally(() => {
    isRunning = false;
  });
  const [all] = await Promise.all([writeWhile(deployment, wire, () => isRunning), backup]);
  // Leaves out the start and the end of the command, which cost the nodes nothing.
  const grew = ({ savedBytes }: Write, at: number) => savedBytes > (all[at - 1]?.savedBytes ?? 0);
  const during = all.slice(all.findIndex(grew), all.findLastIndex(grew) + 1);
  judge(deployment, before, during.length > 0 ? during : all);
}

function judge(deployment: Deployment, before: readonly Write[], during: readonly Write[]): void {
  const [usualMs, elapsedMs] = [before, during].map((writes) =>
    median(writes.map((write) => write.elapsedMs)).toFixed(2),
  );
  const times = `${during.length} writes took a median of ${elapsedMs} ms (before: ${usualMs})`;
  deployment.announce(times);
  for (const [at, { id }] of deployment.machines.entries()) {
    const cpuOf = (write: Write) => write.cpuMs[at] ?? 0;
    const allowedMs = FACTOR * median(before.map(cpuOf)) + STEP_MS;
    const waitedMs = median(during.map((write) => cpuOf(write) - PACED_SHARE * write.elapsedMs));
    const text = `${waitedMs.toFixed(2)} of ${allowedMs.toFixed(2)} ms of CPU time at ${id}`;
    assert(waitedMs <= allowedMs, `During the backup, ${times}. They waited for ${text}.`);
  }
}

async function writeWhile(deployment: Deployment, wire: Wire, goesOn: (count: number) => boolean) {
  const pids = deployment.machines.map((machine) => deployment.processOf(machine).pid);
  const readCpuMs = () => pids.map((pid) => Number(procFile(pid, "schedstat").split(" ")[0]) / 1e6);
  const writes: Write[] = [];
  while (goesOn(writes.length)) {
    const [startMs, startCpuMs] = [performance.now(), readCpuMs()];
    assert.equal(await wire.ask("SET latency/probe 1"), OK);
    const cpuMs = readCpuMs().map((ms, at) => ms - (startCpuMs[at] ?? 0));
    const elapsedMs = performance.now() - startMs;
    writes.push({ elapsedMs, cpuMs, savedBytes: unfinishedBytes(deployment.directory) });
    await Bun.sleep(PAUSE_MS);
  }
  return writes;
}

function unfinishedBytes(directory: string): number {
  const name = readdirSync(directory).find((each) => each.endsWith(".part"));
  return (name && statSync(join(directory, name), { throwIfNoEntry: false })?.size) || 0;
}
