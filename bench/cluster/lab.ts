/** A cluster under test as seen from outside: turning its knobs, comparing its nodes. */
import { durationMs, readDuration } from "../../src/base/duration.ts";
import { compareDumps, type Differences, type Dump } from "../../src/cli/compare-dumps.ts";
import { BenchError } from "../runner/bench-error.ts";

/** Each follower against the leader, and how many keys the leader has. */
export interface Consistency {
  readonly keys: number;
  readonly followers: readonly { readonly follower: string; readonly differences: Differences }[];
}

export interface Knobs {
  readonly writeQuorum: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
}

const CALL_MS_MAX = 10_000;
/** How long nodes may differ after the last write before the check fails. */
export const EQUAL_MS_MAX = 20_000;
const POLL_MS = 10;

/** A leader and its followers by their addresses, `http://host:port`. */
export class Lab {
  readonly leader: string;
  readonly followers: readonly string[];

  constructor(leader: string, followers: readonly string[]) {
    this.leader = leader;
    this.followers = followers;
  }

  /** Takes the followers' addresses from the leader unless they are given. */
  static async of(leader: string, followers: readonly string[] | undefined): Promise<Lab> {
    const status = await call(leader, "/status?data=false");
    const listed = Array.isArray(status.followers) ? (status.followers as unknown[]) : [];
    const addresses = listed.flatMap((each) => {
      const { address } = each as { address?: unknown };
      return typeof address === "string" ? [address] : [];
    });
    if (status.role !== "leader") {
      const hint = typeof status.leader === "string" ? `, which is ${status.leader}` : "";
      throw new BenchError(`${leader} is not the leader: give the leader's address${hint}.`);
    }
    if (followers !== undefined && followers.length !== addresses.length) {
      throw new BenchError(
        `--followers lists ${followers.length}, but ${leader} has ${addresses.length}; ` +
          "list every follower.",
      );
    }
    const lab = new Lab(leader, followers ?? addresses);
    await lab.#checkReach();
    return lab;
  }

  /** The leader's present settings. */
  async knobs(): Promise<Knobs> {
    const config = await call(this.leader, "/config");
    return {
      writeQuorum: Number(config.writeQuorum),
      minDelayMs: durationOf(config.minDelay),
      maxDelayMs: durationOf(config.maxDelay),
    };
  }

  /** Changes the settings, and returns when they are in force. */
  async turn({ writeQuorum, minDelayMs, maxDelayMs }: Knobs): Promise<void> {
    const patch = (fields: object) =>
      call(this.leader, "/config", { method: "PATCH", body: JSON.stringify(fields) });
    // A quorum change is replicated like a write, so a long delay would make it time out.
    await patch({ minDelay: "0ms", maxDelay: "0ms" });
    try {
      await patch({ writeQuorum });
      const holds = async () => (await this.knobs()).writeQuorum === writeQuorum;
      if (await until(CALL_MS_MAX, holds)) return;
      throw new BenchError(`${this.leader} did not apply write quorum ${writeQuorum}.`);
    } finally {
      await patch({ minDelay: `${minDelayMs}ms`, maxDelay: `${maxDelayMs}ms` });
    }
  }

  /** Waits until all nodes hold the same; false if they do not become equal. */
  async waitUntilEqual(): Promise<boolean> {
    return until(EQUAL_MS_MAX, async () => {
      const nodes = [this.leader, ...this.followers];
      const digests = await Promise.all(nodes.map((node) => call(node, "/digest")));
      return new Set(digests.map(({ keys, digest }) => `${keys} ${digest}`)).size === 1;
    });
  }

  /** Compares all nodes key by key. Reads them at once, so that no follower gets extra time. */
  async compare(): Promise<Consistency> {
    const nodes = [this.leader, ...this.followers];
    const dumps = await Promise.all(nodes.map((node) => call(node, "/dump") as Promise<Dump>));
    const [reference = {}, ...replicas] = dumps;
    const followers = this.followers.map((follower, index) => ({
      follower,
      differences: compareDumps(reference, replicas[index] ?? {}),
    }));
    return { keys: Object.keys(reference).length, followers };
  }

  async #checkReach(): Promise<void> {
    for (const follower of this.followers) {
      try {
        await call(follower, "/digest");
      } catch {
        throw new BenchError(
          `Cannot reach follower ${follower}. Start it, or use --followers to list addresses ` +
            "that are reachable from this machine.",
        );
      }
    }
  }
}

/** The JSON object that a node answers; throws BenchError with the node's own sentence. */
async function call(
  node: string,
  path: string,
  request: { method?: string; body?: string } = {},
): Promise<Record<string, unknown>> {
  let response: Response;
  let answer: unknown;
  try {
    response = await fetch(node + path, {
      ...request,
      headers: { "content-type": "application/json" },
      signal: AbortSignal.timeout(CALL_MS_MAX),
    });
    answer = await response.json();
  } catch {
    throw new BenchError(`${node} did not respond to ${path}; check that kvnode is running there.`);
  }
  if (typeof answer !== "object" || answer === null) {
    throw new BenchError(`${node} does not answer ${path} as a kvnode does: check the address.`);
  }
  const fields = answer as Record<string, unknown>;
  if (!response.ok) {
    const said = typeof fields.message === "string" ? fields.message : `status ${response.status}`;
    throw new BenchError(`${node} rejected ${path}: ${said}`);
  }
  return fields;
}

/** Asks until it is so; false when the time is over. */
async function until(timeoutMs: number, so: () => Promise<boolean>): Promise<boolean> {
  const deadline = performance.now() + timeoutMs;
  while (!(await so())) {
    if (performance.now() > deadline) return false;
    await Bun.sleep(POLL_MS);
  }
  return true;
}

function durationOf(value: unknown): number {
  if (typeof value === "number") return value;
  const read = readDuration(String(value));
  return read === undefined ? Number.NaN : durationMs(read.amount, read.unit ?? "ms");
}
