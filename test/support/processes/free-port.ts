/**
 * Ports for the real processes of tests and benchmarks. They are below 32768, because the system
 * gives higher ones to outgoing connections. TEST_PORTS, such as `25000-25999`, sets another range
 * for a shared machine.
 */
import { BLOCKED_PORTS } from "#tools/lab/cluster/blocked-ports.ts";
import { findTakenPorts } from "#tools/lab/cluster/ports.ts";

export const HOST = "127.0.0.1";

const [LOWEST, HIGHEST] = ownRange();

/** Parallel workers split the range: a port is unbound between its choice and the node's start. */
function ownRange(): readonly [number, number] {
  const { TEST_PORTS = "10000-32000", TEST_WORKERS = "1", BUN_TEST_WORKER_ID = "1" } = process.env;
  const [lowest = 0, highest = 0] = TEST_PORTS.split("-").map(Number);
  const share = Math.floor((highest - lowest) / Number(TEST_WORKERS));
  const first = lowest + ((Number(BUN_TEST_WORKER_ID) - 1) % Number(TEST_WORKERS)) * share;
  return [first, first + share];
}

const blocked = new Set(BLOCKED_PORTS);
/** In the order in which they were returned. */
const returned = new Set<number>();

/** An unused port that this process has not returned before, unless it has run out of ports. */
export function freePort(): number {
  return freePorts(1)[0] as number;
}

/** `count` consecutive free ports. */
export function freePorts(count: number): readonly number[] {
  return freePortsAt(Array.from({ length: count }, (_, index) => index));
}

/**
 * Free ports at these offsets from a common base. After many tests, a process has no long run of
 * unused ports left, so a test must not ask for those in between.
 */
export function freePortsAt(offsets: readonly number[]): readonly number[] {
  let ports = search(offsets);
  if (ports === undefined) {
    // The long tier runs in one process, and one of its files alone takes about 5,000 ports.
    for (const port of [...returned].slice(0, returned.size / 2)) returned.delete(port);
    ports = search(offsets);
  }
  if (ports === undefined) {
    throw new Error(`found no ${offsets.length} free ports between ${LOWEST} and ${HIGHEST}`);
  }
  for (const port of ports) returned.add(port);
  return ports;
}

function search(offsets: readonly number[]): readonly number[] | undefined {
  const span = Math.max(...offsets) + 1;
  for (let attempt = 0; attempt < 200; attempt++) {
    const first = LOWEST + Math.floor(Math.random() * (HIGHEST - LOWEST - span));
    const ports = offsets.map((offset) => first + offset);
    if (ports.some((port) => blocked.has(port) || returned.has(port))) continue;
    if (findTakenPorts(HOST, ports).length === 0) return ports;
  }
  return undefined;
}
