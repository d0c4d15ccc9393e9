/**
 * Evaluates every alert rule and dashboard query with promtool on scrapes of real nodes. Each
 * scenario lists *all* alerts that fire in it, so it also shows that the others do not.
 */
import { afterAll, describe, expect, test } from "bun:test";
import { appendFileSync, cpSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ControllerStatus } from "#core/contracts/api/status.ts";
import { idealOf } from "../process/torture/partitioned/placement.ts";
import { canMount, mountSmallDisk } from "../support/faults/small-disk.ts";
import { call } from "../support/http/call.ts";
import { untilReady } from "../support/http/until-answer.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePorts } from "../support/processes/free-port.ts";
import { type KvnodeProcess, runKvnode, stopAll } from "../support/processes/kvnode-process.ts";
import { type Env, Nodes } from "../support/processes/nodes.ts";
import { has } from "../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import {
  ALERTS,
  adjusted,
  type Check,
  cronJobScrape,
  deploymentScrape,
  evaluate,
  fired,
  type Phase,
  QUERIES,
  scrape,
} from "./timeline.ts";

const HAS_PROMTOOL = has("promtool");
const WRONG_TOKEN = { authorization: "Bearer wrong" };
const DAY_MS = 86_400_000;
const newDirectory = temporaryDirectories(FAST_ROOT);
const tested = new Set<string>();
const started = new Nodes();
afterAll(() => started[Symbol.asyncDispose]());

function newUrls(count: number): string[] {
  return freePorts(count).map((port) => `http://127.0.0.1:${port}`);
}

function spawn(url: string, env: Env, command?: readonly string[]): KvnodeProcess {
  const { port } = new URL(url);
  return started.start({ PORT: port, NODE_ID: `n${port}`, ...env }, command);
}

async function start(...args: Parameters<typeof spawn>): Promise<KvnodeProcess> {
  const node = spawn(...args);
  await waitUntil(() => fetch(`${args[0]}/health`), { what: `${args[0]} to listen` });
  return node;
}

const kill = (...nodes: KvnodeProcess[]) => stopAll(nodes, "SIGKILL");

async function untilMetric(url: string, line: RegExp, request?: BunFetchRequestInit) {
  const holds = async () => line.test(await (await fetch(`${url}/metrics`, request)).text());
  await waitUntil(holds, { what: `${url} to show ${line}` });
}

/**
 * Waits until all partitions are in this state and have their intended primaries. A partition is
 * `ok` even if a handover is still to come, and a scrape would stretch that handover to minutes.
 */
async function untilPartitions(controller: string, state: string): Promise<void> {
  const holds = async () => {
    const status = (await (await fetch(`${controller}/status`)).json()) as ControllerStatus;
    const up = status.workers.filter((one) => one.status === "up").map(({ id }) => id);
    return status.partitions.every(
      (one) => one.state === state && one.primary === idealOf(one.partition, up, 1)[0],
    );
  };
  await waitUntil(holds, { what: `all partitions to be ${state}, at their intended primaries` });
}

async function write(url: string, status = 200): Promise<void> {
  expect((await call("PUT", `${url}/kv/key`, { value: 1 })).status).toBe(status);
}

async function expectChecks(phases: readonly Phase[], checks: readonly Check[]): Promise<void> {
  expect(await evaluate(newDirectory(), phases, checks)).toBe("");
}

type Verify = (phases: readonly Phase[], alerts: readonly string[]) => Promise<void>;

/** Defines a test in which each of `alerts` must fire. */
function scenario(
  name: string,
  { alerts, skip = false }: { alerts: readonly string[]; skip?: boolean },
  run: (expectAlerts: Verify) => Promise<void>,
): void {
  for (const alert of alerts) tested.add(`Kvnode${alert}`);
  test.skipIf(!HAS_PROMTOOL || skip)(name, async () => {
    const seen = new Set<string>();
    await run(async (phases, expected) => {
      await expectChecks(phases, [fired(expected.map((alert) => `Kvnode${alert}`))]);
      for (const alert of expected) seen.add(alert);
    });
    expect([...seen].sort()).toEqual(alerts.toSorted());
    await started[Symbol.asyncDispose]();
  });
}

/** Checks which of the dashboard's queries return data. */
function drawn(isDrawn: (query: string) => boolean): Check[] {
  return QUERIES.map((query) => ({
    expr: `group((${query}) >= 0)`,
    labels: isDrawn(query) ? ["{}"] : [],
  }));
}

describe("alerts of a group with automatic failover", () => {
  function threeMachines() {
    const urls = newUrls(3) as [string, string, string];
    const directories = urls.map(() => newDirectory());
    const env = { MEMBERS: urls.join(","), WRITE_QUORUM: "1", FAILOVER_TIMEOUT: "1s" };
    return {
      urls,
      wipe: (at: number) => rmSync(directories[at] ?? "", { recursive: true }),
      up: (at: number) => start(urls[at] ?? "", { ...env, DATA_DIR: directories[at] ?? "" }),
      hold: async (minutes: number) => ({ scrape: await scrape(urls), minutes }),
    };
  }

  const alerts = ["NodeDown", "FollowerBehind", "NobodyLeads", "NodeNotReady"];
  scenario("from installation to total outage", { alerts }, async (expectAlerts) => {
    const { urls, up, hold } = threeMachines();
    const first = await up(0);
    const installation = [await hold(20)];
    const second = await up(1);
    await untilReady(...urls.slice(0, 2));
    await write(urls[0]);
    installation.push(await hold(20));
    // An installation that never completes must eventually raise alerts.
    await expectAlerts([...installation, await hold(30)], ["NodeDown", "FollowerBehind"]);
    const third = await up(2);
    await untilReady(...urls);
    await untilMetric(urls[0], /^kvnode_possible_losses 0/m);
    const since = await scrape(urls);
    await write(urls[0]);
    await call("GET", `${urls[0]}/kv/key`);
    const healthy = await hold(5);
    await expectAlerts([...installation, { ...healthy, since, minutes: 60 }], []);
    const isForGroups = (query: string) => !query.includes("kvnode_partitions");
    await expectChecks([{ ...healthy, since }], drawn(isForGroups));

    await kill(first);
    const leaderless = await hold(0.5);
    const isWritten = async () =>
      (await call("PUT", `${urls[1]}/kv/key`, { value: 2 })).status === 200;
    await waitUntil(isWritten, { what: "a new leader" });
    await untilReady(...urls.slice(1));
    // A failover, with the node back within two minutes, is not worth an alert.
    await expectAlerts([healthy, leaderless, await hold(1), healthy], []);
    await expectAlerts([healthy, await hold(10)], ["NodeDown", "FollowerBehind"]);

    await kill(second);
    await untilMetric(urls[2], /^kvnode_leader 0[\s\S]*^kvnode_synced 0/m);
    await expectAlerts([healthy, await hold(20)], ["NobodyLeads", "NodeDown", "NodeNotReady"]);
    await kill(third);
    await expectAlerts([healthy, await hold(1)], ["NobodyLeads"]);
    await expectChecks([healthy, await hold(20), healthy], [fired([], "now")]);
  });

  const lost = { alerts: ["PossibleLoss"] };
  scenario("bootstrapped again after two of three disks were lost", lost, async (expectAlerts) => {
    const { urls, up, wipe, hold } = threeMachines();
    const nodes = await Promise.all([0, 1, 2].map(up));
    await untilReady(...urls);
    await write(urls[0]);
    await untilMetric(urls[0], /^kvnode_commit_watermark [1-9]/m);
    const healthy = await hold(5);
    await kill(...nodes);
    for (const at of [0, 1]) wipe(at);
    await Promise.all([0, 1].map(up));
    await untilReady(...urls.slice(0, 2));
    await expectAlerts([healthy, await hold(1)], ["PossibleLoss"]);
    // Without any history, the alert fires when the third node shows the earlier group's data.
    await up(2);
    await untilMetric(urls[0], /^kvnode_possible_losses_pending 0/m);
    await expectAlerts([await hold(1)], ["PossibleLoss"]);
  });
});

describe("alerts of a group with a fixed leader", () => {
  const alerts = ["WritesInDoubt", "WritesRefused", "NodeDown", "FollowerBehind", "NodeNotReady"];
  scenario("with slow followers, then none", { alerts }, async (expectAlerts) => {
    const urls = newUrls(3);
    const [leader = "", ...others] = urls;
    const hold = async (minutes: number) => ({ scrape: await scrape(urls), minutes });
    const followers = await Promise.all(others.map((url) => start(url, { ROLE: "follower" })));
    await expectAlerts([await hold(20)], []);
    const env = { FOLLOWERS: others.join(","), WRITE_QUORUM: "1", REPLICATION_TIMEOUT: "300ms" };
    await start(leader, env);
    await untilReady(...urls);
    const healthy = await hold(5);

    await call("PATCH", `${leader}/config`, { minDelay: "30s", maxDelay: "30s" });
    await write(leader, 504);
    const slow = await hold(5);
    await expectAlerts([healthy, slow], []);
    await expectAlerts([healthy, { ...slow, since: healthy.scrape }], ["WritesInDoubt"]);

    await kill(...followers);
    await untilMetric(leader, /(^kvnode_follower_synced\{.*\} 0\n){2}/m);
    await write(leader, 503);
    const alone = await hold(20);
    await expectAlerts([healthy, alone], alerts.slice(1));

    // A healthy group in another job must not suppress the alerts.
    const [other = ""] = newUrls(1);
    await start(other, {});
    await untilReady(other);
    const both = new Map([...alone.scrape, ...(await scrape([other], { job: "kvnode-other" }))]);
    await expectAlerts([{ scrape: both, minutes: 1 }], ["WritesRefused"]);
  });

  const minor = { alerts: ["NodeDown", "FollowerBehind"] };
  scenario("whose read-only member is down", minor, async (expectAlerts) => {
    const urls = newUrls(2);
    const [leader = "", address = ""] = urls;
    const [, distant] = await Promise.all([
      start(leader, {}),
      start(address, { ROLE: "follower" }),
    ]);
    await untilReady(leader);
    await call("POST", `${leader}/members`, { address, readOnly: true });
    await untilReady(...urls);
    await kill(distant);
    await untilMetric(leader, /^kvnode_follower_connected\{.*\} 0/m);
    await expectAlerts([{ scrape: await scrape(urls), minutes: 20 }], minor.alerts);
  });

  const lost = { alerts: ["NobodyLeads", "PossibleLoss"] };
  scenario("after a forced election", lost, async (expectAlerts) => {
    const urls = newUrls(2);
    const [leader = "", follower = ""] = urls;
    await start(follower, { ROLE: "follower" });
    const node = await start(leader, { FOLLOWERS: follower, WRITE_QUORUM: "0" });
    await untilReady(...urls);
    await kill(node);
    await untilMetric(follower, /^kvnode_synced 0/m);
    const leaderless = { scrape: await scrape(urls), minutes: 1 };
    await expectAlerts([leaderless], ["NobodyLeads"]);
    expect((await call("POST", `${follower}/admin/promote`, { force: true })).status).toBe(200);
    await expectAlerts([{ scrape: await scrape(urls), minutes: 1 }], ["PossibleLoss"]);
  });

  const reported = { alerts: ["RemovalReported"] };
  scenario("beside the copy from a restore drill", reported, async (expectAlerts) => {
    const [leader = "", follower = "", copy = ""] = newUrls(3);
    const [own, original, copied] = [newDirectory(), newDirectory(), newDirectory()];
    const startLeader = (env: Record<string, string>) =>
      start(leader, { ...env, WRITE_QUORUM: "1", DATA_DIR: own });
    const live = [leader, follower];
    const startFollower = () => start(follower, { ROLE: "follower", DATA_DIR: original });
    const stopped = await startFollower();
    const first = await startLeader({ FOLLOWERS: follower });
    await untilReady(...live);
    await kill(stopped);
    cpSync(original, copied, { recursive: true });
    await startFollower();

    const drill = await start(copy, { DATA_DIR: copied, MEMBERS: copy, CLUSTER: "drill" });
    for (const words of [
      "promote --force-unclean",
      "quorum 0 --force",
      `member remove ${leader}`,
    ]) {
      expect(await runKvnode([...words.split(" "), "--node", copy])).toMatchObject({ code: 0 });
    }
    await kill(drill);
    await start(copy, { DATA_DIR: copied, MEMBERS: copy });
    await kill(first);
    await startLeader({ MEMBERS: [...live, copy].join() });
    await untilMetric(leader, /^kvnode_ignored_removal_reports 1/m);
    await untilReady(...live);
    await write(leader);
    await expectAlerts([{ scrape: await scrape(live), minutes: 1 }], reported.alerts);
  });
});

describe("alerts of a partitioned cluster", () => {
  const alerts = [
    ...["NodeDown", "NobodyLeads", "PartitionsUnderReplicated"],
    ...["PartitionsUnavailable", "PartitionsLost"],
  ];
  scenario("from installation to total outage", { alerts }, async (expectAlerts) => {
    const urls = newUrls(4);
    const [controller = "", ...workers] = urls;
    const hold = async (minutes: number) => ({ scrape: await scrape(urls), minutes });
    const timers = { HEARTBEAT_INTERVAL: "100ms", HEARTBEAT_TIMEOUT: "5s", CHECK_INTERVAL: "50ms" };
    await start(controller, {
      ROLE: "controller",
      PARTITIONS: "4",
      DATA_DIR: newDirectory(),
      ...timers,
    });
    const startWorker = (url: string) => start(url, { CONTROLLER: controller });
    const allUnderReplicated = /"under-replicated"\} 4[\s\S]*^kvnode_partitions_unavailable 0/m;
    const installation: Phase[] = [];
    const nodes: KvnodeProcess[] = [];
    for (const url of workers) {
      installation.push(await hold(16));
      nodes.push(await startWorker(url));
      await untilMetric(url, /^kvnode_blank 0/m);
      if (nodes.length === 2) {
        // After one HEARTBEAT_TIMEOUT, the controller places partitions without the third worker.
        await untilMetric(controller, allUnderReplicated);
        await untilReady(...workers.slice(0, 2));
      }
    }
    await untilPartitions(controller, "ok");
    await untilMetric(controller, /^kvnode_partitions\{state="ok"\} 4/m);
    await untilReady(...workers);
    const since = await scrape(urls);
    await write(workers[0] ?? "");
    await call("GET", `${workers[0]}/kv/key`);
    const healthy = await hold(5);
    await expectAlerts([...installation, { ...healthy, since, minutes: 60 }], []);
    const isForClusters = (query: string) =>
      !/kvnode_(leader|follower|members|storage)/.test(query);
    await expectChecks([{ ...healthy, since }], drawn(isForClusters));

    await kill(...nodes.slice(0, 1));
    await untilPartitions(controller, "under-replicated");
    await untilMetric(controller, allUnderReplicated);
    await expectAlerts([healthy, await hold(10)], ["NodeDown", "PartitionsUnderReplicated"]);
    await kill(...nodes.slice(1, 2));
    await untilMetric(controller, /^kvnode_partitions_unavailable 4/m);
    await expectAlerts([healthy, await hold(1)], ["PartitionsUnavailable"]);

    await kill(...nodes);
    await Promise.all(workers.map(startWorker));
    await untilMetric(controller, /type="began_anew"\} [1-9]/);
    await untilPartitions(controller, "ok");
    await expectAlerts([healthy, await hold(1)], ["PartitionsLost"]);
    await started.kill(started.names);
    await expectAlerts([healthy, await hold(1)], ["NobodyLeads"]);
  });
});

describe("alerts of a single node", () => {
  const full = { alerts: ["DiskFails", "WritesRefused"], skip: !canMount() };
  scenario("whose disk is full", full, async (expectAlerts) => {
    const disk = mountSmallDisk(32 * 1024);
    if (typeof disk === "string") throw new Error(disk);
    using _ = { [Symbol.dispose]: disk.unmount };
    const [url = ""] = newUrls(1);
    await start(url, { DATA_DIR: join(disk.path, "data") });
    await untilReady(url);
    const filling = join(disk.path, "filling");
    expect(() => appendFileSync(filling, Buffer.alloc(32 * 1024 * 1024))).toThrow("ENOSPC");
    const fails = async () => {
      return (await call("PUT", `${url}/kv/key`, { value: "x".repeat(500_000) })).status !== 200;
    };
    await waitUntil(fails, { what: "a write to fail" });
    const failing = { scrape: await scrape([url]), minutes: 1 };
    await expectAlerts([failing], full.alerts);
    rmSync(filling);
    await untilReady(url);
    await expectChecks([failing, { scrape: await scrape([url]), minutes: 2 }], [fired([], "now")]);
  });

  const resources = [
    ...["MemoryFilling", "MemoryHigh", "MemoryAboveLimit", "OutOfMemory", "Evicting"],
    ...["TombstonesHigh", "DiskSlow", "Stalling", "RolledBack", "DiskHigh", "OutOfDisk"],
  ];
  scenario(
    "that is short of memory, slow or rolled back",
    { alerts: resources },
    async (expectAlerts) => {
      const [url = ""] = newUrls(1);
      await start(url, { DATA_DIR: newDirectory() });
      await untilReady(url);
      const real = adjusted(await scrape([url]), {
        kvnode_memory_limit_bytes: 1_000,
        kvnode_memory_used_bytes: 550,
        process_resident_memory_bytes: 600,
        kvnode_storage_commit_seconds_count: 0,
      });
      const healthy = { scrape: real, minutes: 1 };
      type Values = Record<string, number>;
      const at = (values: Values, minutes = 16) => ({ scrape: adjusted(real, values), minutes });
      const rising = (values: Values, minutes = 16) => ({ ...at(values, minutes), since: real });
      const commits = (seconds: number) =>
        rising({
          kvnode_storage_commit_seconds_count: 1,
          kvnode_storage_commit_seconds_sum: seconds,
        });
      const stall = { kvnode_event_loop_stalled_seconds_total: 3 };
      const longStall = { ...stall, kvnode_event_loop_longest_stall_seconds: 3 };
      const cases: [alerts: string[], ...Phase[]][] = [
        // A single import is not a trend, and a single stall is not a pattern.
        [[], at({}, 20), at({ kvnode_memory_used_bytes: 790 }, 35)],
        [[], at(longStall, 1), at(stall)],
        [[], commits(0.04)],
        [["MemoryFilling"], rising({ kvnode_memory_used_bytes: 551 }, 25)],
        [["MemoryHigh"], at({ kvnode_memory_used_bytes: 810 })],
        [["MemoryAboveLimit"], at({ process_resident_memory_bytes: 1_300 })],
        [["OutOfMemory"], at({ kvnode_out_of_memory_total: 1 }, 1)],
        [["OutOfDisk"], at({ kvnode_storage_refused_total: 1 }, 1)],
        [["DiskHigh"], at({ kvnode_storage_used_bytes: 810, kvnode_storage_room_bytes: 190 })],
        [["Evicting"], at({ kvnode_evicted_keys_total: 1 }, 1)],
        [["TombstonesHigh"], at({ kvnode_tombstone_bytes: 110 })],
        [["RolledBack"], at({ "replica.rolled_back": 1 }, 1)],
        [["DiskSlow"], commits(0.06)],
        [["DiskSlow"], at({ kvnode_storage_slow: 1 })],
        [["Stalling"], rising({ kvnode_event_loop_stalled_seconds_total: 0.5 })],
        [["Stalling"], at({ kvnode_event_loop_longest_stall_seconds: 1 })],
      ];
      for (const [alerts, ...phases] of cases) await expectAlerts([healthy, ...phases], alerts);
    },
  );

  scenario("with a bug", { alerts: ["Fault"] }, async (expectAlerts) => {
    const [url = ""] = newUrls(1);
    const preload = ["--preload", join(import.meta.dir, "break-digest.ts")];
    await start(url, {}, [process.execPath, ...preload, "src/main.ts"]);
    await untilReady(url);
    const healthy = { scrape: await scrape([url]), minutes: 15 };
    expect((await fetch(`${url}/digest`)).status).toBe(500);
    const failed = { scrape: await scrape([url]), minutes: 15 };
    await expectAlerts([healthy, failed], ["Fault"]);
    await expectAlerts([failed], ["Fault"]);
    await expectChecks([healthy, failed], [fired([], "now")]);
  });

  const alerts = ["CertificateExpiring", "CertificateUnusable", "TokensUnusable", "AccessDenied"];
  scenario("with TLS and tokens", { alerts }, async (expectAlerts) => {
    const credentials = new Credentials(newDirectory());
    const url = (newUrls(1)[0] ?? "").replace("http:", "https:");
    const tls = { ca: credentials.authority.cert };
    const request = { tls, headers: credentials.as("read") };
    const holdAfter = async (event: string, minutes: number) => {
      await untilMetric(url, new RegExp(`event="${event}"\\} [1-9]`), request);
      return { scrape: await scrape([url], request), minutes };
    };
    const node = spawn(url, credentials.env);
    const healthy = await holdAfter("leader.leads", 15);
    await expectAlerts([healthy], []);

    expect((await fetch(`${url}/kv/key`, { tls, headers: WRONG_TOKEN })).status).toBe(401);
    const denied = await holdAfter("access.denied", 15);
    await expectAlerts([healthy, denied], []);
    await expectAlerts([healthy, { ...denied, since: healthy.scrape }], ["AccessDenied"]);

    writeFileSync(credentials.tls.TLS_CERT, "not a certificate");
    const unusable = await holdAfter("certificate.unusable", 10);
    // A single failure is normal during a renewal, when the two files are replaced one by one.
    await expectAlerts([denied, unusable], []);
    await expectAlerts([denied, { ...unusable, since: denied.scrape }], ["CertificateUnusable"]);

    writeFileSync(credentials.access.TOKENS_FILE, "not a tokens file\n");
    await expectAlerts([unusable, await holdAfter("tokens.unusable", 1)], ["TokensUnusable"]);

    await kill(node);
    credentials.admit(["read"]);
    credentials.renew({ notBefore: new Date(Date.now() - 90 * DAY_MS) });
    spawn(url, credentials.env);
    const expiring = await holdAfter("certificate.expiring", 0.5);
    await expectAlerts([expiring], ["CertificateExpiring"]);
    await expectChecks([expiring, healthy], [fired([], "now")]);
  });
});

describe("alerts of the chart's backups", () => {
  const alerts = ["BackupFailed", "BackupMissing"];
  scenario("that succeed, fail, hang or never start", { alerts }, async (expectAlerts) => {
    const hold = (minutes: number, ...args: Parameters<typeof cronJobScrape>) => {
      return { scrape: cronJobScrape(...args), minutes };
    };
    const due = { scheduled: 0, next: 1_440 };
    const failed = { ...due, succeeded: -1_430 };
    const backToBack = [0, 100].map((at) => {
      return hold(100, { scheduled: at + 1, succeeded: at, next: at + 60, active: 1 });
    });
    const cases: [alerts: string[], ...Phase[]][] = [
      [[], hold(200, { next: 1_440 })],
      [[], hold(120, { ...failed, active: 1 }), hold(200, { ...due, succeeded: 120 })],
      [[], ...backToBack],
      [[], hold(200, failed, 'namespace="default",cronjob="postgres-backup"')],
      [["BackupFailed"], hold(5, due)],
      [["BackupFailed"], hold(5, failed)],
      [["BackupFailed", "BackupMissing"], hold(200, failed)],
      [["BackupMissing"], hold(200, { ...failed, active: 1 })],
      [["BackupMissing"], hold(200, { next: 1 })],
      [["BackupMissing"], hold(200, { scheduled: -60, succeeded: -50 })],
    ];
    for (const [alerts, ...phases] of cases) await expectAlerts(phases, alerts);
    const repaired = hold(1, { ...due, succeeded: 200 });
    await expectChecks([hold(200, failed), repaired], [fired([], "now")]);
  });
});

describe("alerts of archives", () => {
  const alerts = ["ArchiveLags", "ArchiveCheckFails"];
  scenario("whose writer starts, lags or is stopped", { alerts }, async (expectAlerts) => {
    const pods = (minutes: number, ready: number, name?: string) => {
      return { scrape: deploymentScrape(ready, name), minutes };
    };
    await expectAlerts([pods(3, 0), pods(20, 1), pods(20, 0, "mail-archive")], []);
    await expectAlerts([pods(1, 1), pods(6, 0)], ["ArchiveLags"]);

    /** What node_exporter reports about the two units of the check. */
    const units = (minutes: number, service: string, timer = "active") => {
      const samples = Object.entries({ service, timer }).flatMap(([type, current]) =>
        ["activating", "active", "failed", "inactive"].map((state) => {
          const labels = `job="node",name="kvnode-archive-check.${type}",state="${state}"`;
          return [`node_systemd_unit_state{${labels}}`, Number(state === current)] as const;
        }),
      );
      return { scrape: new Map(samples), minutes };
    };
    const rounds = (result: string) =>
      Array.from({ length: 6 }, () => [units(0.25, "activating"), units(1, result)]).flat();
    await expectAlerts([units(2, "failed"), ...rounds("inactive")], []);
    await expectAlerts(rounds("failed"), ["ArchiveCheckFails"]);
    await expectAlerts([units(6, "inactive", "inactive")], ["ArchiveCheckFails"]);
  });
});

test("every alert has a scenario in which it fires", () => {
  expect([...tested].sort()).toEqual(ALERTS.toSorted());
});

test.skipIf(!HAS_PROMTOOL)("promtool accepts the configuration and its rules", async () => {
  const file = join(import.meta.dir, "../../deploy/monitoring/prometheus.yml");
  expect(await Bun.$`promtool check config --lint-fatal ${file}`.text()).toContain("rules found");
});
