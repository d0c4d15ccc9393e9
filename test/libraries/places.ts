/** Runs a library's scenario at each kind of node, and at a real Redis if one is installed. */
import { beforeAll, describe, expect, test } from "bun:test";
import { portOf, redisNodes } from "../redis/nodes.ts";
import { freePort } from "../support/processes/free-port.ts";
import { hasReference } from "../support/processes/references.ts";

export const HOST = "127.0.0.1";

export interface Place {
  /** Scenarios put it into their keys, because the leader and the follower share their data. */
  readonly name: string;
  readonly port: number;
  /** Another node with the same data, for a second instance of the application. */
  readonly otherPort: number;
  /** Separates the leader's data from the follower's, for a library with fixed key names. */
  readonly database: number;
}

export interface Scenario {
  /** Uses the library, and returns what it observed. */
  run(place: Place): Promise<unknown>;
  readonly expected: unknown;
}

export interface CheckOptions {
  readonly skip?: boolean;
  /** Runs at all places at once, and beside the adjacent scenarios that do so too. */
  readonly concurrent?: boolean;
  /** False if the library writes several keys together and cannot give them a hash tag. */
  readonly partitioned?: boolean;
}

/** A stall of the machine must cause no election, failed write or stopped script. */
const PATIENT = { SCRIPT_TIMEOUT: "1500ms" };

/** Starts the servers of a test file. Returns a function that declares a scenario's tests. */
export function atEveryPlace() {
  const { nodes, directory } = redisNodes();
  const hasRedis = hasReference();
  const redisPort = freePort();
  let ports: Record<"Redis" | "leader" | "follower" | "worker", [number, number]>;

  beforeAll(async () => {
    const [[leader, first, second], { workers }] = await Promise.all([
      nodes.group({ ...PATIENT, FAILOVER_TIMEOUT: "60s" }),
      nodes.cluster(directory(), { ...PATIENT, HEARTBEAT_TIMEOUT: "60s" }),
      hasRedis && nodes.redisServer(redisPort, directory()),
    ]);
    // Scripts, databases and pub/sub are refused until a node knows that all others support them.
    await nodes.upgraded(leader, first, second, ...workers);
    ports = {
      Redis: [redisPort, redisPort],
      leader: [portOf(leader), portOf(first)],
      follower: [portOf(first), portOf(second)],
      worker: [portOf(workers[0]), portOf(workers[1])],
    };
  });

  return (title: string, { run, expected }: Scenario, options: CheckOptions = {}) => {
    const { skip = false, concurrent = false, partitioned = true } = options;
    describe.skipIf(skip)(title, () => {
      for (const name of ["Redis", "leader", "follower", "worker"] as const) {
        if (name === "worker" && !partitioned) continue;
        const where = name === "Redis" ? "on Redis" : `at a ${name}`;
        const declare = concurrent ? test.concurrent : test;
        declare.skipIf(name === "Redis" && !hasRedis)(`works ${where}`, async () => {
          const [port, otherPort] = ports[name];
          const database = name === "follower" ? 1 : 0;
          expect(await run({ name, port, otherPort, database })).toEqual(expected);
        });
      }
    });
  };
}
