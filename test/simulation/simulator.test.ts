/**
 * Tests of the simulator itself: runs are deterministic, and the checkers detect violations. Each
 * sabotage violates one invariant in an otherwise correct group.
 */

import { describe, expect, test } from "bun:test";
import { KvError } from "#base/errors.ts";
import type { InjectedBug } from "#core/contracts/injected-bug.ts";
import type { PeerMessage } from "#core/contracts/protocol/messages.ts";
import type { Operation } from "#core/contracts/requests/operations.ts";
import { type TransactionAnswer, transactionOf } from "#core/contracts/requests/transaction.ts";
import type { Entry } from "#core/entries/formats/entry.ts";
import { readOptions } from "./command/options.ts";
import { type PoolOptions, runPool } from "./command/pool.ts";
import { BugSearch } from "./command/table.ts";
import { Workers } from "./command/workers.ts";
import { FAULTS } from "./faults/names.ts";
import { INJECTED_BUGS } from "./injected-bugs.ts";
import type { Rule } from "./invariants/violation.ts";
import type { Parameters as SimulationParameters } from "./parameters.ts";
import { runSeed } from "./run.ts";
import { withService } from "./world/sabotage.ts";
import type { ClientService, Sabotage } from "./world/world.ts";

const SEEDS_MAX = 30;
const MAIN = `${import.meta.dir}/main.ts`;

/** No faults, and enough time for the clients. */
const calm = {
  faultsMs: 4_000,
  targeting: 0,
  rates: Object.fromEntries(Object.keys(FAULTS).map((name) => [name, 0])),
} as Pick<SimulationParameters, "faultsMs" | "targeting" | "rates">;

/** The rule that the first failing seed violates. Each seed gets a new sabotage. */
function firstBroken(
  createSabotage: () => Sabotage,
  change: Parameters<typeof runSeed>[0]["change"] = {},
): Rule | undefined {
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const { violation } = runSeed({ seed, sabotage: createSabotage(), change });
    if (violation !== undefined) {
      return violation.rule;
    }
  }
  return undefined;
}

/** Replaces the handling of plain puts, on every node. */
function withPuts(
  handle: (service: ClientService, put: Operation & { do: "put" }) => Promise<TransactionAnswer>,
): Sabotage {
  return withService((service) => ({
    execute(transaction) {
      const { conditions, operations, once } = transaction;
      const only = conditions.length === 0 && operations.length === 1 && !once && operations[0];
      return only && only.do === "put" ? handle(service, only) : service.execute(transaction);
    },
  }));
}

/** Changes the entries that are sent to node 1. */
function withEntries(change: (entries: readonly Entry[]) => Entry[]): Sabotage {
  return {
    tamper(message, _from, to) {
      if (to !== 1) {
        return message;
      }
      if (message.type === "entries") {
        return { ...message, entries: change(message.entries) };
      }
      return message.type === "page"
        ? { ...message, page: { ...message.page, entries: change(message.page.entries) } }
        : message;
    },
  };
}

describe("a run", () => {
  test("is deterministic, and differs between seeds", () => {
    const hashes = [1, 2, 3, 1, 2, 3].map((seed) => runSeed({ seed }).hash);
    expect(hashes.slice(0, 3)).toEqual(hashes.slice(3));
    expect(new Set(hashes).size).toBe(3);
  });

  test("is identical in another process that prints its trace", async () => {
    const child = Bun.spawn([process.execPath, MAIN, "--seed", "4", "--detail"], {
      stdout: "pipe",
      stderr: "inherit",
    });
    const printed = await new Response(child.stdout).text();
    expect(printed).toContain(`(trace ${runSeed({ seed: 4 }).hash})`);
    expect(printed).toMatch(/^run +seed=4 nodes=\d writeQuorum=\d/m);
    expect(await child.exited).toBe(0);
  });
});

test("a search does not count a seed that also fails without the injected bug", async () => {
  using workers = new Workers({ size: 1 });
  const bug = "gap-unannounced";
  const run: PoolOptions["run"] = (seed, bug) =>
    workers.run({ seed, bug, partitioned: false, usesSchedules: false });
  const search = { bug, run, seed: 1, runs: 1_000, minutes: Infinity, workers: 1 } as const;
  const seed = (await runPool(search)).failure?.seed ?? 0;
  const again = await runPool({ ...search, seed, runs: 1, run: () => run(seed, bug) });
  expect(again).toMatchObject({ failure: undefined, failingAnyway: [seed] });
});

test("a bug whose hooks a run does not reach leaves that run as it is", async () => {
  using search = new BugSearch({ workers: 1, partitioned: false });
  const { reached = [], hash } = await search.control(9);
  expect(reached).toContain("no-fence");
  const others = (Object.keys(INJECTED_BUGS) as InjectedBug[]).filter(
    (it) => !reached.includes(it),
  );
  expect(others).toContain("generation-reissued");
  for (const bug of others.slice(0, 8)) expect((await search.run(9, bug)).hash).toBe(hash);
});

test("the table has a row for each bug, and names those that were not found", async () => {
  const args = ["--table", "gap-unannounced", "read-by-one-half", "--runs", "2", "--workers", "1"];
  const child = Bun.spawn([process.execPath, MAIN, ...args], { stdout: "pipe", stderr: "ignore" });
  const printed = await new Response(child.stdout).text();
  expect(printed).toMatch(/^\| `gap-unannounced` \| (1|2|not found) \| +\|$/m);
  expect(printed).toContain("| `read-by-one-half` | not found | `read-in-joint` |");
  expect(printed).toMatch(/^They did not find .*`read-by-one-half`\.$/m);
  expect(await child.exited).toBe(0);
});

test("--shortcut and --shortcuts are aliases of --bug and --bugs", () => {
  for (const args of [["--bug", "no-fence"], ["--shortcut", "no-fence"], ["--shortcut=no-fence"]]) {
    expect(readOptions(args).bug).toBe("no-fence");
  }
  for (const flag of ["--bugs", "--shortcuts"]) expect(readOptions([flag]).listsBugs).toBe(true);
});

describe("the simulator detects", () => {
  test("an acknowledgement of entries that were never received", () => {
    const sabotage = (): Sabotage => {
      let newest = 0;
      return {
        tamper(message: PeerMessage, _from, to) {
          if (message.type === "entries" && to === 1) {
            newest = Math.max(newest, message.entries.at(-1)?.sequence ?? 0);
            return { ...message, entries: [] };
          }
          return message.type === "acknowledge" && to === 0
            ? { ...message, ack: { ...message.ack, watermark: newest } }
            : message;
        },
      };
    };
    expect(firstBroken(sabotage, { writeQuorum: 2, nodes: 3 })).toBe("held");
  });

  test("a value that no client wrote", () => {
    const forge = (entries: readonly Entry[]) =>
      entries.map((entry) => (entry.value === undefined ? entry : { ...entry, value: '"forged"' }));
    // The leader's own value is already known, so the version conflict is detected first.
    expect(firstBroken(() => withEntries(forge))).toBe("version");
    const sabotage = () =>
      withPuts((service, put) => service.execute(transactionOf({ ...put, value: '"forged"' })));
    expect(firstBroken(sabotage)).toBe("invented");
  });

  test("entries that a follower is missing", () => {
    const leaveOut = (entries: readonly Entry[]) =>
      entries.map((entry) => ({ ...entry, key: "elsewhere" }));
    const unread = { writeQuorum: 0, freshReads: false };
    expect(firstBroken(() => withEntries(leaveOut), unread)).toBe("equal");
    expect(firstBroken(() => withEntries(leaveOut), { writeQuorum: 2, nodes: 3 })).toBe("held");
  });

  test("stale fresh reads", () => {
    const sabotage = (): Sabotage => ({
      tamper: (message) => (message.type === "barrier" ? { ...message, sequence: 0 } : message),
    });
    const change = { ...calm, writeQuorum: 0, minDelayMs: 50, maxDelayMs: 50, freshReads: true };
    expect(firstBroken(sabotage, change)).toBe("fresh");
  });

  test("a refused write that was applied", () => {
    const sabotage = () =>
      withPuts(async (service, put) => {
        await service.execute(transactionOf(put));
        const message = "not really";
        throw new KvError({ code: "not_enough_replicas", message, outcome: "refused" });
      });
    expect(firstBroken(sabotage)).toBe("refused");
  });

  test("an acknowledged write that was not applied", () => {
    const sabotage = () =>
      withPuts(async () => {
        return { version: { epoch: 1, sequence: 1e6 }, results: [], acks: 6, required: 0 };
      });
    expect(firstBroken(sabotage)).toBe("held");
  });

  test("stale linearizable reads", () => {
    const sabotage = () => {
      let reads = 0;
      let first: Entry | undefined;
      return withService((service) => ({
        async readLinearizable(key) {
          const entry = await service.readLinearizable(key);
          first ??= entry;
          reads += 1;
          // Later reads are correct again, so that the final state does not reveal the bug.
          return reads < 50 ? first : entry;
        },
      }));
    };
    const clients = { count: 4, keys: 1, thinkMs: 10, readShare: 0.5, removeShare: 0 };
    const change = {
      ...calm,
      clients: { ...clients, wrongNodeShare: 0, valueLength: 0 },
    };
    expect(firstBroken(sabotage, change)).toBe("linearizable");
  });

  test("a leader that no longer accepts writes", () => {
    const sabotage = () =>
      withPuts(() => Promise.reject(new KvError({ code: "overloaded", message: "never" })));
    expect(firstBroken(sabotage)).toBe("progress");
  });

  test("an unexpected exception in a node", () => {
    const sabotage = () => withPuts(() => Promise.reject(new TypeError("of undefined")));
    expect(firstBroken(sabotage)).toBe("crash");
  });
});
