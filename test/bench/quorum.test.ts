/** Runs `npm run bench` as a user does: a real process that starts real nodes. */

import { describe, expect, onTestFinished, test } from "bun:test";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { freePort } from "../support/processes/free-port.ts";
import { isGone, startKvnode } from "../support/processes/kvnode-process.ts";
import { startGroup } from "../support/processes/leader-group.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const ROOT = resolve(import.meta.dir, "../..");
const PNG_SIGNATURE = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a];

const makeDirectory = temporaryDirectories();

function startBench(args: readonly string[]) {
  const out = join(makeDirectory(), "out");
  const command = [process.execPath, "bench/main.ts", "quorum", "--seed", "1", "--out", out];
  const bench = startKvnode(args, { command });
  // A benchmark that a failed test left running would slow down all later tests.
  onTestFinished(() => bench.kill("SIGTERM"));
  return { ...bench, out };
}

/** The process IDs of the nodes, which the benchmark prints when it starts. */
function nodeIds(stderr: string): number[] {
  const [, ids = ""] = /processes ([\d ]+)/.exec(stderr) ?? [];
  return ids.split(" ").filter(Boolean).map(Number);
}

function unwrapped(text: string): string {
  return text.replaceAll("\n", " ");
}

async function rowsOf(directory: string, name: string): Promise<string[][]> {
  const text = await Bun.file(join(directory, name)).text();
  return text
    .trim()
    .split("\n")
    .map((line) => line.split(","));
}

async function expectPlots(directory: string, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const png = await Bun.file(join(directory, `${name}.png`)).bytes();
    expect([...png.subarray(0, 8)]).toEqual(PNG_SIGNATURE);
    // An empty picture of this size would be a few kilobytes.
    expect(png.length).toBeGreaterThan(20_000);
    expect(await Bun.file(join(directory, `${name}.svg`)).text()).toStartWith("<svg");
  }
}

const ALL_PLOTS = ["latency", "percentiles", "distribution", "throughput", "staleness"];

describe("the quorum benchmark", () => {
  test("writes tables and plots, finds all nodes equal, and stops its cluster", async () => {
    const bench = startBench(["--writes", "200", "--repeats", "1", "--quorums", "1,5"]);
    const { code, stdout, stderr } = await bench.finished;
    expect(stderr).not.toMatch(/^\s+at /m);
    expect(stdout).toStartWith("Mean write latency by write quorum\n");
    expect(unwrapped(stdout)).toContain("All 6 nodes are equal");
    expect(code).toBe(0);

    const [head, ...runs] = await rowsOf(bench.out, "quorum.csv");
    const column = (name: string) => head?.indexOf(name) ?? -1;
    expect(runs.map((run) => run[column("quorum")]).sort()).toEqual(["1", "5"]);
    for (const run of runs) {
      expect(run[column("success")]).toBe("200");
      expect(run[column("failures")]).toBe("0");
      expect(run[column("nodes_equal")]).toBe("true");
      const acknowledgements = Number(run[column("acknowledgements_mean")]);
      expect(acknowledgements).toBeGreaterThanOrEqual(Number(run[column("quorum")]));
      // No write can be acknowledged sooner than the shortest simulated delay.
      expect(Number(run[column("p50_ms")])).toBeGreaterThan(0.1);
    }
    const latencies = await rowsOf(bench.out, "latencies.csv");
    expect(latencies[0]).toEqual(["quorum", "repeat", "latency_ms"]);
    expect(latencies.length).toBe(1 + 2 * 200);
    const series = await rowsOf(bench.out, "series.csv");
    const kinds = series.slice(1).map(([name]) => name ?? "");
    expect(kinds.sort()).toEqual(["no-delay", "one-client", "one-client"]);
    const stale = await rowsOf(bench.out, "stale.csv");
    const ofFive = stale.filter(([quorum]) => quorum === "5");
    expect(ofFive.length).toBeGreaterThan(0);
    // Once all five have confirmed, no follower can give an older version.
    expect(ofFive.map((row) => row[stale[0]?.indexOf("stale") ?? -1])).toEqual(
      ofFive.map(() => "0"),
    );
    await expectPlots(bench.out, ALL_PLOTS);
    const summary = await Bun.file(join(bench.out, "summary.md")).text();
    // With all five confirmations, no follower can be behind.
    expect(summary).toContain("| 5 | 1 of 1 run | 0 keys | 1 of 1 run |");
    expect(summary).not.toContain("Ended early");
    // At quorum 1, the last writes are on their way to some followers for up to a second.
    expect(summary).toMatch(
      /Delay 0–1000 ms\.\*\*\n\n.*\n.*\n\| 1 \| 0 of 1 run .*\n\| 5 \| 1 of 1 run/,
    );
    const long = await rowsOf(bench.out, "long-delay.csv");
    expect(long.map((run) => run[column("success")])).toEqual(["success", "100", "100"]);
    expect(await Bun.file(join(bench.out, "latency.svg")).text()).toContain("0–1000 ms");

    const ids = nodeIds(stderr);
    expect(ids.length).toBe(6);
    expect(ids.filter(isGone)).toEqual(ids);
  });

  test("cuts its runs to fit a time limit, and shows its progress in a log file", async () => {
    const out = makeDirectory();
    const log = Bun.file(join(makeDirectory(), "log"));
    const args = "--seconds 10 --writes 10000000 --quorums 1 --long-delay 0ms".split(" ");
    const command = [process.execPath, "bench/main.ts", "quorum", "--out", out, ...args];
    await using child = Bun.spawn(command, { cwd: ROOT, stdout: log, stderr: "ignore" });
    expect(await child.exited).toBe(0);
    expect(await log.text()).toMatch(/^warm-up: .* s left\)$.*^Mean write latency by/ms);
    const [head = [], first = []] = await rowsOf(out, "quorum.csv");
    expect(Number(first[head.indexOf("success")])).toBeWithin(1, 10_000_000);
  });

  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    test(`saves its results and stops all nodes on ${signal}`, async () => {
      const bench = startBench(["--writes", "200", "--repeats", "500", "--stale-reads", "0"]);
      const stepsDone = () => bench.stderr().match(/, 15 clients, .* writes\/s/g)?.length ?? 0;
      await waitUntil(() => stepsDone() >= 3, { what: "three runs", timeoutMs: 30_000 });
      bench.kill(signal);
      const { code, stderr } = await bench.finished;
      expect(code).toBe(130);
      const runs = (await rowsOf(bench.out, "quorum.csv")).slice(1);
      expect(runs.length).toBeGreaterThanOrEqual(3);
      expect(runs.length).toBeLessThan(500);
      await expectPlots(bench.out, ["latency", "distribution", "throughput"]);
      expect(await Bun.file(join(bench.out, "summary.md")).text()).toContain("Ended early");
      expect(nodeIds(stderr).every(isGone)).toBe(true);
    });
  }

  test("leaves no node running even if it is killed", async () => {
    const bench = startBench(["--writes", "200", "--repeats", "500"]);
    await bench.untilPrinted("writes/s");
    const ids = nodeIds(bench.stderr());
    expect(ids.map(isGone)).toEqual(Array(6).fill(false));
    await bench.stop("SIGKILL");
    await waitUntil(() => ids.every(isGone), { what: "the nodes to exit" });
  });

  test("measures a running cluster and leaves its settings as they were", async () => {
    await using group = await startGroup({
      followers: 2,
      env: { WRITE_QUORUM: "1", MIN_DELAY: "0.2ms", MAX_DELAY: "0.7ms" },
    });
    const config = async () => (await fetch(`${group.leader.url}/config`)).json();
    const before = await config();
    // A temporary change must not be mistaken for the settings to measure and restore.
    const body = '{"writeQuorum":2,"maxDelay":"5ms","revertAfter":"5m"}';
    expect((await fetch(`${group.leader.url}/config`, { method: "PATCH", body })).ok).toBe(true);
    const args = ["--writes", "100", "--repeats", "1", "--quorums", "0,2"];
    const bench = startBench([...args, "--show-targets", "--target", group.leader.url]);
    const { code, stdout, stderr } = await bench.finished;
    expect(unwrapped(stdout + stderr)).toContain("All 3 nodes are equal");
    expect(code).toBe(0);
    expect(await config()).toEqual(before);
    const summary = await Bun.file(join(bench.out, "summary.md")).text();
    expect(summary).toContain("2 followers, simulated delay 0.2–0.7 ms");

    const atFollower = startBench([...args, "--target", group.followers[0]?.url ?? ""]);
    const refused = await atFollower.finished;
    expect(refused.code).toBe(1);
    expect(refused.stderr).toContain(`give the leader's address, which is ${group.leader.url}`);
    const tooMany = startBench(["--quorums", "3", "--target", group.leader.url]);
    const { code: usage, stderr: why } = await tooMany.finished;
    expect(usage).toBe(2);
    expect(why).toContain("the cluster has 2 followers");

    // Ctrl-C during the warm-up restores the settings and keeps the earlier report.
    const target = ["--target", group.leader.url];
    const stopped = startBench(["--quorums", "2", "--out", bench.out, ...target]);
    const isWarmingUp = async () => ((await config()) as { writeQuorum: number }).writeQuorum === 2;
    await waitUntil(isWarmingUp, { what: "the warm-up", timeoutMs: 30_000 });
    expect((await stopped.stop("SIGINT")).code).toBe(130);
    expect(await config()).toEqual(before);
    expect(await Bun.file(join(bench.out, "summary.md")).text()).toBe(summary);
  });

  test("reports lag, catch-up and failed writes if the delay exceeds the timeout", async () => {
    // Quorum 0 acknowledges a second before the follower gets the write; quorum 1 times out.
    const group = await startGroup({
      followers: 1,
      env: { WRITE_QUORUM: "0", MIN_DELAY: "1s", MAX_DELAY: "1s", REPLICATION_TIMEOUT: "700ms" },
    });
    const bench = startBench([
      ...["--writes", "1", "--repeats", "1", "--quorums", "0,1", "--stale-reads", "0"],
      ...["--target", group.leader.url],
    ]);
    const { code, stdout } = await bench.finished;
    await group.stop();
    expect(unwrapped(stdout)).toContain("This is replication lag");
    expect(unwrapped(stdout)).toContain("All 2 nodes are equal");
    expect(unwrapped(stdout)).toContain("No write was acknowledged at quorum 1");
    const rows = await rowsOf(bench.out, "consistency.csv");
    expect(rows).toContainEqual(["0", "1", "1", "1", expect.any(String), "true"]);
    expect(code).toBe(0);
  });
});

test("an invalid option gives one sentence and exit code 2, and writes nothing", async () => {
  const bench = startBench(["--writes", "0"]);
  expect(await bench.finished).toEqual({
    code: 2,
    stdout: "",
    stderr: expect.stringMatching(/^--writes [^\n]+\n$/),
  });
  expect(existsSync(bench.out)).toBe(false);
});

test("an unreachable target gives one sentence and exit code 1", async () => {
  const target = `http://127.0.0.1:${freePort()}`;
  const { code, stderr } = await startBench(["--target", target]).finished;
  expect(stderr.trim()).toBe(
    `${target} did not respond to /status?data=false; check that kvnode is running there.`,
  );
  expect(code).toBe(1);
});
