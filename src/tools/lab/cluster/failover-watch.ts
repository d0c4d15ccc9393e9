/** Watches a local group, and reports each new leader and how long writes were unavailable. */

import { colors, printLine } from "../../cli/io/output.ts";
import { ignoreFailure } from "../../cli/nodes/errors.ts";
import { NodeClient } from "../../cli/nodes/node-client.ts";
import type { ChildNode } from "./child-node.ts";
import { findLeader, type Leadership } from "./group-leader.ts";
import type { RunningCluster } from "./running-cluster.ts";

const POLL_MS = 100;
const PROBE = { path: "/kv/kvnode-failover-probe", everyMs: 20, timeoutMs: 5_000 };

export class FailoverWatch {
  /** The ID of the last known leader. */
  leader: string | undefined;
  readonly #running: RunningCluster;
  #probing = false;
  /** The processes that are being watched for an exit. */
  readonly #watched = new Set<ChildNode>();

  constructor(running: RunningCluster) {
    this.#running = running;
  }

  /** Resolves with the ID of the first leader, and keeps watching in the background. */
  async start(): Promise<string | undefined> {
    while (this.leader === undefined && !this.#running.stopping) {
      this.leader = (await this.#look()).leader;
      await Bun.sleep(POLL_MS);
    }
    void this.#watchStatus();
    return this.leader;
  }

  async #watchStatus(): Promise<void> {
    for (; !this.#running.stopping; await Bun.sleep(POLL_MS)) {
      const now = await this.#look();
      if (this.#probing || this.leader === undefined) continue;
      const { leader = this.leader, silentSince, why } = now;
      if (leader !== this.leader) this.#announce(leader, now, why);
      else if (silentSince !== undefined) await this.#measure(leader, silentSince);
    }
  }

  /** A process exit is visible here at once, long before the other nodes detect it. */
  async #watchEnd(node: ChildNode): Promise<void> {
    await node.ended;
    this.#watched.delete(node);
    const { id } = node.plan;
    if (this.#running.stopping || id !== this.leader || this.#probing) return;
    await this.#measure(id, `the exit of ${id}`);
  }

  /** Measures the outage from now on and prints the result. */
  async #measure(before: string, since: string): Promise<void> {
    this.#probing = true;
    const outage = await this.#probeWrites(before, since);
    const now = await this.#look();
    const { leader = before } = now;
    // The leader is unchanged if it was only briefly unresponsive, or restarted before a failover.
    if (leader !== before && !this.#running.stopping) this.#announce(leader, now, outage);
    this.#probing = false;
  }

  /**
   * Writes a key through another node, without waiting for earlier attempts, until one of them is
   * acknowledged. Returns a description of the outage.
   */
  async #probeWrites(leader: string, since: string): Promise<string> {
    const startedAtMs = performance.now();
    const done = new AbortController();
    let outage = "";
    for (let tries = 0; !done.signal.aborted && !this.#running.stopping;) {
      const others = this.#running.workers.filter(({ plan }) => plan.id !== leader);
      const via = others.find(({ running, frozen }) => running && !frozen)?.plan;
      if (via !== undefined) {
        const body = { value: ++tries, ttl: "10s" };
        const write = { method: "PUT", path: PROBE.path, body, signal: done.signal } as const;
        void new NodeClient(via.address, PROBE.timeoutMs).request(write).then(({ ok }) => {
          if (!ok || done.signal.aborted) return;
          const seconds = ((performance.now() - startedAtMs) / 1000).toFixed(2);
          outage =
            `${colors.bold(`${seconds} s without writes`)}, from ${since} until ${via.id} ` +
            `acknowledged a write (tried every ${PROBE.everyMs} ms)`;
          done.abort();
        }, ignoreFailure);
      }
      await Bun.sleep(PROBE.everyMs);
    }
    done.abort();
    return outage;
  }

  #announce(leader: string, { epoch }: Leadership, why: string): void {
    this.leader = leader;
    const child = this.#running.workers.find(({ plan }) => plan.id === leader);
    const facts = [
      ...(child?.running ? [`process ${child.pid}`] : []),
      ...(epoch === undefined ? [] : [`epoch ${epoch}`]),
    ];
    const known = facts.length === 0 ? "" : ` (${facts.join(", ")})`;
    printLine(`${colors.green(leader)} is now the leader${known}: ${why}.`);
  }

  /**
   * Looks for the leader. Also starts watching any process that was restarted since the last call.
   */
  #look(): Promise<Leadership> {
    for (const node of this.#running.workers) {
      if (this.#watched.has(node) || !node.running) continue;
      this.#watched.add(node);
      void this.#watchEnd(node);
    }
    return findLeader(this.#running, this.leader);
  }
}
