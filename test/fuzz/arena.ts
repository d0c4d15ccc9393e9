/**
 * The real processes under fuzzing, and their invariants: they keep running, respond, converge,
 * preserve the keys written at the start, and never show the marker of a refused write.
 *
 * There is one group (a leader, two followers, and a third follower played by this process), and
 * one follower without a group, which the fuzzer may lead.
 */
import { rmSync } from "node:fs";
import { pathOfKey } from "#server/http/request/path.ts";
import { freePorts } from "../support/processes/free-port.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { addressesOf, type Env, Nodes } from "../support/processes/nodes.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { HostileFollower } from "./hostile-follower.ts";

/** A violated invariant. */
export class Finding extends Error {}

export const CLUSTER = "fuzzed";
/** Small, so that fuzzed values often exceed it. */
export const MAX_VALUE_BYTES = 8 * 1024;
/** Every setting that a configuration request can change. */
const CONFIG = { writeQuorum: 1, minDelay: "0ms", maxDelay: "0ms" };
const STANDING_KEYS = 100;
const STANDING_PREFIX = "standing/";
const HONEST_KEY = "honest";
const RESPONSE_TIMEOUT_MS = 10_000;

type Dump = Readonly<Record<string, unknown>>;
export type NodeName = "leader" | "follower1" | "follower2" | "lone";

const GROUP = ["leader", "follower1", "follower2"] as const;
const NAMES = [...GROUP, "lone"] as const;

/** The marker in a fuzzed write's key or value: `~000000007919~`. */
const MARK = /~\d{12}~/g;
/** Spreads the markers out, so that a flipped bit cannot turn one into another. */
const MARK_STEP = 104_395_303;
const MARKS = 10 ** 12;

type Ports = readonly [number, number, number, number];

export class Arena {
  readonly hostile: HostileFollower;
  readonly #ports: Ports;
  readonly #nodes = new Nodes();
  /** The listing of the initial keys, which must never change. */
  #initialKeys = "";
  #marks = 0;
  /** Markers of refused writes, which must not appear anywhere. */
  readonly #refused = new Set<string>();
  #spoiled = false;

  private constructor(ports: readonly number[]) {
    this.hostile = new HostileFollower();
    this.#ports = ports as unknown as Ports;
  }

  static async start(): Promise<Arena> {
    const arena = new Arena(freePorts(4));
    await arena.hostile.listen();
    await arena.#startNodes();
    return arena;
  }

  async stop(): Promise<void> {
    this.hostile.stop();
    await this.#nodes[Symbol.asyncDispose]();
  }

  /**
   * Kills a node that has a disk and restarts it, with an empty directory if `blank` is set. Throws
   * a Finding if it does not start.
   */
  async restart(name: NodeName, options: { readonly blank: boolean }): Promise<void> {
    const before = this.node(name);
    await before.stop("SIGKILL");
    if (options.blank) rmSync(before.env.DATA_DIR ?? "", { recursive: true, force: true });
    const node = this.#nodes.restart(name);
    const started = async () => node.ended() || (await fetch(`${node.url}/health`)).ok;
    await waitUntil(started, { what: `${name} to start again`, intervalMs: 5 });
    if (node.ended()) throw new Finding(`${name} did not start: ${node.stderr()}`);
  }

  /** Throws a Finding unless the nodes can be killed and restarted from what they have stored. */
  async checkRestart(): Promise<void> {
    await this.restart("lone", { blank: false });
    await this.restart("follower1", { blank: false });
    await this.#nodes.ready(this.node("follower1"));
    await this.checkGroup();
  }

  node(name: NodeName): GroupNode {
    return this.#nodes.processOf(name) as GroupNode;
  }

  portOf(name: NodeName): number {
    return Number(this.node(name).env.PORT);
  }

  /** Makes the next case start with new nodes. */
  spoil(): void {
    this.#spoiled = true;
  }

  /** Restarts all nodes if an earlier case has crashed or broken one. */
  async revive(): Promise<void> {
    const died = NAMES.some((name) => this.node(name).ended());
    if (!died && !this.#spoiled) return;
    this.#spoiled = false;
    await this.#nodes[Symbol.asyncDispose]();
    await this.#startNodes();
  }

  /** The marker for the next write. */
  nextMark(): string {
    this.#marks += 1;
    return `~${String((this.#marks * MARK_STEP) % MARKS).padStart(12, "0")}~`;
  }

  refused(mark: string): void {
    this.#refused.add(mark);
  }

  /** Throws a Finding unless every node is running and responds. */
  async checkAlive(): Promise<void> {
    await Promise.all(NAMES.map((name) => this.read(name, "/health")));
  }

  /** Throws a Finding unless the group has converged on the right data. Also cleans up. */
  async checkGroup(): Promise<void> {
    await this.read("lone", "/health");
    await this.#restoreConfig();
    // Input from a non-member must not depose the leader, so normal writes still succeed.
    await this.#call("leader", "PUT", `/kv/${HONEST_KEY}`, { value: this.#marks });
    const dumps = await Promise.all(GROUP.map((name) => this.read(name, "/dump")));
    const [ownEntries, ...others] = dumps.map((dump): Dump => JSON.parse(dump)) as [Dump];
    // Clean up before checking, so that the next case does not see this one's leftovers.
    await this.#tidy(ownEntries, others);
    const refused = new Set(this.#refused);
    this.#refused.clear();
    dumps.forEach((dump, index) => {
      checkMarks(GROUP[index] as NodeName, dump, refused);
    });
    [ownEntries, ...others].forEach((entries, index) => {
      if (initialKeysOf(entries) === this.#initialKeys) return;
      throw new Finding(`${GROUP[index]} has lost or changed the initial keys`);
    });
    await this.#checkEqual();
  }

  /** The response to a GET. Throws a Finding on an error or no response. */
  async read(name: NodeName, path: string): Promise<string> {
    return await this.#call(name, "GET", path);
  }

  /** Resident memory and JavaScript heap of each node, in bytes. */
  async memory(): Promise<Map<NodeName, { rss: number; heap: number }>> {
    const sizes = new Map<NodeName, { rss: number; heap: number }>();
    for (const name of NAMES) {
      const text = await this.read(name, "/metrics");
      const read = (metric: string) =>
        Number(new RegExp(`^${metric} (\\S+)`, "m").exec(text)?.[1] ?? 0);
      sizes.set(name, {
        rss: read("process_resident_memory_bytes"),
        heap: read("process_heap_bytes"),
      });
    }
    return sizes;
  }

  /** Throws a Finding if a node has logged an internal error. */
  checkLogs(): void {
    for (const name of NAMES) {
      const node = this.node(name);
      const text = node.stdout() + node.stderr();
      const fault = /^.*(http\.failed|kvnode: internal error).*$/m.exec(text)?.[0];
      if (fault !== undefined) throw new Finding(`${name} logged: ${fault.slice(0, 2_000)}`);
    }
  }

  async #startNodes(): Promise<void> {
    const [leaderPort, ...ports] = this.#ports;
    this.hostile.rest();
    const common = {
      CLUSTER,
      LOG_FORMAT: "json",
      LOG_LEVEL: "error",
      MAX_VALUE_BYTES: String(MAX_VALUE_BYTES),
    };
    const start = (NODE_ID: NodeName, port: number, role: Env = { ROLE: "follower" }) => {
      // One node runs in memory, to cover both storage modes.
      const disk = NODE_ID !== "follower2" && { DATA_DIR: this.#nodes.newDirectory() };
      this.#nodes.start({ ...common, ...role, ...disk, NODE_ID, PORT: String(port) });
    };
    start("follower1", ports[0]);
    start("follower2", ports[1]);
    start("lone", ports[2]);
    start("leader", leaderPort, {
      ROLE: "leader",
      WRITE_QUORUM: String(CONFIG.writeQuorum),
      FOLLOWERS: addressesOf([ports[0], ports[1], this.hostile.port]),
    });
    await this.#nodes.ready(...GROUP.map((name) => this.node(name)));
    await this.#writeStanding();
    this.#refused.clear();
  }

  async #writeStanding(): Promise<void> {
    for (let index = 0; index < STANDING_KEYS; index++) {
      await this.#call("leader", "PUT", `/kv/${STANDING_PREFIX}${index}`, { value: index });
    }
    await this.#checkEqual();
    this.#initialKeys = initialKeysOf(JSON.parse(await this.read("leader", "/dump")));
  }

  /** A fuzzed request may legitimately have changed the quorum or the delay. */
  async #restoreConfig(): Promise<void> {
    const held = JSON.parse(await this.read("leader", "/config"));
    if (JSON.stringify(held) !== JSON.stringify(CONFIG)) {
      await this.#call("leader", "PATCH", "/config", CONFIG);
    }
  }

  /** Removes what fuzzed writes left behind, including entries written directly to a follower. */
  async #tidy(ownEntries: Dump, others: readonly Dump[]): Promise<void> {
    const keys = new Set<string>();
    for (const entries of [ownEntries, ...others]) {
      for (const key of Object.keys(entries)) {
        if (!key.startsWith(STANDING_PREFIX) && key !== HONEST_KEY) keys.add(key);
      }
    }
    await Promise.all(
      [...keys].map(async (key) => {
        const path = pathOfKey("/kv/", key);
        // An entry that only a follower has is older than any version, so a write replaces it.
        if (!Object.hasOwn(ownEntries, key)) await this.#call("leader", "PUT", path, { value: 0 });
        await this.#call("leader", "DELETE", path);
      }),
    );
  }

  async #checkEqual(): Promise<void> {
    let digests: string[] = [];
    try {
      await waitUntil(
        async () => {
          digests = await Promise.all(GROUP.map((name) => this.read(name, "/digest")));
          return digests.every((digest) => digest === digests[0]);
        },
        { what: "the nodes to be equal", timeoutMs: RESPONSE_TIMEOUT_MS, intervalMs: 5 },
      );
    } catch {
      throw new Finding(`the nodes differ: ${digests.join(" ")}`);
    }
  }

  /** Describes the node's exit, if that is why it does not respond. */
  async #endOf(name: NodeName): Promise<string> {
    const node = this.node(name);
    if (!node.ended()) return "";
    const { code, stderr, stdout } = await node.finished;
    return `; it exited with code ${code}: ${stderr}${stdout.slice(-1_000)}`;
  }

  async #call(name: NodeName, method: string, path: string, body?: unknown): Promise<string> {
    let answer: Response;
    let text: string;
    try {
      answer = await fetch(this.node(name).url + path, {
        method,
        signal: AbortSignal.timeout(RESPONSE_TIMEOUT_MS),
        ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      });
      text = await answer.text();
    } catch (error) {
      // The exit is observed slightly after its connections close.
      await Promise.race([this.node(name).finished, Bun.sleep(500)]);
      const end = await this.#endOf(name);
      throw new Finding(`${name} did not answer ${method} ${path} (${String(error)})${end}`);
    }
    // The follower without a group holds whatever the fuzzer has sent it.
    const fine = answer.ok || (method === "DELETE" && answer.status === 404);
    if (fine) return text;
    throw new Finding(`${name} answered ${method} ${path} with ${answer.status}: ${text}`);
  }
}

function checkMarks(name: NodeName, dump: string, refused: ReadonlySet<string>): void {
  for (const [mark] of dump.matchAll(MARK)) {
    if (!refused.has(mark)) continue;
    throw new Finding(`${name} shows a write that was refused: ${mark} is in its dump`);
  }
}

/** The initial keys of a dump with their versions, sorted. */
function initialKeysOf(dump: Dump): string {
  const initialKeys = Object.entries(dump).filter(([key]) => key.startsWith(STANDING_PREFIX));
  return JSON.stringify(initialKeys.sort(([one], [other]) => (one < other ? -1 : 1)));
}
