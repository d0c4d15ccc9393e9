/** Runs the command of the chart's CronJob against a real node, with a directory as its volume. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import { canMount, mountSmallDisk } from "../support/faults/small-disk.ts";
import { backUpLostKey } from "../support/http/back-up-lost-key.ts";
import { type HttpGroup, startHttpGroup } from "../support/in-process/http-group.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { KVNODE_IN_SHELL, runShell } from "../support/processes/shell.ts";
import { has, hasLinux } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";
import { containersOf, find, launchOf, render } from "./rendered-chart.ts";
import { cronJobScrape, evaluate, fired, type Scrape } from "./timeline.ts";

const HAS_HELM = has("helm");
const DAY_SECONDS = 86_400;
const PAGE_BYTES = 4_096;
const newDirectory = temporaryDirectories();
let group: HttpGroup;

/** The Job that was scheduled this many days ago, and its file. */
const jobOf = (days: number) => `kvnode-backup-${30_000_000 - days * 1_440}`;
const fileOf = (days: number) => `${jobOf(days)}.kvbackup.zst`;
const filesOf = (...days: number[]) => days.map(fileOf).sort();
const filesIn = (volume: string) => fs.readdirSync(volume).sort();

function put(
  volume: string,
  name: string,
  days: number,
  bytes: Buffer = Buffer.alloc(PAGE_BYTES),
): void {
  const time = Date.now() / 1_000 - days * DAY_SECONDS;
  fs.writeFileSync(join(volume, name), bytes);
  fs.utimesSync(join(volume, name), time, time);
}

function volumeWith(ages: readonly number[], volume = newDirectory()): string {
  for (const days of ages) put(volume, fileOf(days), days);
  return volume;
}

/** A volume with room for this many backups. */
function smallVolume(backups: number) {
  const disk = mountSmallDisk((backups * PAGE_BYTES) / 1_024);
  if (typeof disk === "string") throw new Error(disk);
  return { path: disk.path, [Symbol.dispose]: disk.unmount };
}

interface Run {
  readonly job?: string;
  readonly values?: string;
  /** Shell code that runs before each of these programs, with its arguments. */
  readonly before?: { kvnode?: string; mv?: string; sync?: string };
}

/** Starts the container in a process group of its own, which `kill -KILL 0` ends like a pod. */
async function start(volume: string, { job = jobOf(0), values = "", before }: Run = {}) {
  const all = await render(`backup.enabled=true,auth.enabled=false,${values}`);
  const cronJob = all.find(({ kind }) => kind === "CronJob")!;
  const { argv, env } = launchOf(containersOf(cronJob)[0]!, all, job);
  // Kubernetes would expand this, but launchOf does not.
  expect(argv.join(" ")).not.toContain("$$");
  const programs = newDirectory();
  for (const [name, code] of Object.entries({ kvnode: "", ...before })) {
    const real = name === "kvnode" ? KVNODE_IN_SHELL : Bun.which(name);
    fs.writeFileSync(join(programs, name), `#!/bin/sh\n${code}\nexec ${real} "$@"\n`, {
      mode: 0o755,
    });
  }
  return startKvnode([], {
    command: argv.map((word) => word.replaceAll("/backups", volume)),
    env: { ...env, KVNODE_URL: group.leader.url, PATH: `${programs}:${process.env.PATH}` },
    detached: true,
  });
}

async function run(volume: string, options?: Run) {
  const { code, stderr } = await (await start(volume, options)).finished;
  return { code, stderr, files: filesIn(volume) };
}

describe.if(HAS_HELM && hasLinux("GNU find and flock"))("the chart's CronJob", () => {
  beforeAll(async () => {
    group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
  });
  afterAll(() => group.stop());

  test("saves a backup that can be restored, and deletes only the expired ones", async () => {
    const volume = volumeWith([1, 2, 3, 13, 15, 16]);
    expect(await run(volume)).toMatchObject({ code: 0, files: filesOf(0, 1, 2, 3, 13) });
    expect((await runShell(`kvnode restore --verify ${volume}/${fileOf(0)}`)).code).toBe(0);
  });

  test.each([
    ["", [0, 15, 16]],
    // As under --reuse-values from a chart without this value.
    ["backup.keepLast=null", [0, 15, 16]],
    ["backup.keepLast=1", [0]],
  ])("spares the newest backups whatever their age, with %p", async (values, kept) => {
    const result = await run(volumeWith([15, 16, 17, 18]), { values });
    expect(result).toMatchObject({ code: 0, files: filesOf(...kept) });
  });

  test("spares the newest backup that has keys, and a newer one that it can't check", async () => {
    const [volume, withKeys] = [volumeWith([15, 16]), await backUpLostKey(group.leader.url)];
    for (const days of [17, 18]) put(volume, fileOf(days), days, withKeys);
    const before = { kvnode: `[ "$3" != ${fileOf(16)} ] || exit 137` };
    const result = await run(volume, { values: "backup.keepLast=1", before });
    expect(result).toMatchObject({ code: 0, files: filesOf(0, 16, 17) });
  });

  test("neither counts nor deletes the files of other releases and of people", async () => {
    const volume = volumeWith([20, 21, 22]);
    const others = [
      "manual.kvbackup.zst",
      // Jobs that were named by hand: with a number, a date and a Unix time.
      "kvnode-backup-1.kvbackup.zst",
      "kvnode-backup-20270105.kvbackup.zst",
      "kvnode-backup-1799136534.kvbackup.zst",
      `${fileOf(30)}.copy`,
      "shop-kvnode-backup-1.kvbackup.zst",
      "kvnode-backup-1-backup-1.kvbackup.zst",
      "kvnode-backup-1-backup-0.kvbackup.zst.unverified-manual.zst",
      ".kvnode-backup-1-backup-1.kvbackup.zst.0123456789ab.part",
    ];
    for (const days of [1, 40]) {
      for (const name of others) put(volume, name, days);
      const files = [...filesOf(0, 20, 21), ...others].sort();
      // The second run is also a retry of the same Job.
      expect(await run(volume)).toMatchObject({ code: 0, files });
    }
  });

  test.each(["manual", "kvnode-backup-1"])("keeps the earlier file of a Job %s", async (job) => {
    const volume = newDirectory();
    put(volume, `${job}.kvbackup.zst`, 30);
    const files = [`${job}.kvbackup.zst`, `${job}.kvbackup.zst.~1~`];
    expect(await run(volume, { job })).toMatchObject({ code: 0, files });
    expect(fs.statSync(join(volume, files[1]!)).size).toBe(PAGE_BYTES);
  });

  test("gives a damaged backup no name", async () => {
    const before = { kvnode: 'case "$3" in *unverified*) truncate -s -9 "$3"; esac' };
    const { code, files } = await run(volumeWith([15, 16, 17, 18]), { before });
    expect(code).not.toBe(0);
    expect(files).toEqual(filesOf(15, 16, 17));
  });

  test("lets a Job that was created by hand finish before the next run starts", async () => {
    const [volume, gate] = [newDirectory(), join(newDirectory(), "gate")];
    await Bun.$`mkfifo ${gate}`;
    const first = run(volume, { job: "manual", before: { mv: `cat ${gate}` } });
    const opened = await fs.promises.open(gate, "w");
    const second = run(volume);
    const waiting = new RegExp(`-> FLOCK .*:${fs.statSync(volume).ino} `);
    await waitUntil(() => waiting.test(fs.readFileSync("/proc/locks", "utf8")), {
      what: "the second run to wait",
    }).finally(() => opened.close());
    expect(await Promise.all([first, second])).toMatchObject([{ code: 0 }, { code: 0 }]);
    expect(filesIn(volume)).toEqual([fileOf(0), "manual.kvbackup.zst"]);
  });

  describe.if(canMount())("on a small volume", () => {
    test("deletes expired backups to make room", async () => {
      using volume = smallVolume(4);
      const result = await run(volumeWith([30, 31, 32, 33], volume.path));
      expect(result).toMatchObject({ code: 0, files: filesOf(0, 30, 31) });
    });

    test.each([
      ["", "helm upgrade kvnode $CHART --reset-then-reuse-values --set backup.size=SIZE"],
      ["backup.existingClaim=shared", "kubectl edit pvc shared"],
    ])(
      "keeps the newest if no other fits, and names the command, with %p",
      async (values, cure) => {
        using volume = smallVolume(3);
        expect(await run(volumeWith([30, 31, 32], volume.path), { values })).toEqual({
          code: 1,
          stderr: expect.stringContaining(`enlarge it with ${cure} --namespace default\n`),
          files: filesOf(30, 31, 32),
        });
      },
    );

    // The longest name is cut short in the name of a partial file.
    test.each(["kvnode", "k".repeat(45)])("deletes the partial files of %s", async (name) => {
      using volume = smallVolume(2);
      for (const draft of ["29999999.kvbackup.zst", "0.kvbackup.zst.unverified-manual.zst"]) {
        put(volume.path, `.${`${name}-backup-${draft}`.slice(0, 64)}.0123456789ab.part`, 0);
      }
      const result = await run(volume.path, { job: "now", values: `fullnameOverride=${name}` });
      expect(result).toMatchObject({ code: 0, files: ["now.kvbackup.zst"] });
    });

    test.each([
      ["saves", { kvnode: '[ "$1" != backup ] || kill -KILL 0' }, [30, 31, 32]],
      ["verifies", { kvnode: 'case "$3" in *unverified*) kill -KILL 0; esac' }, [30, 31, 32]],
      ["renames", { mv: "kill -KILL 0" }, [30, 31, 32]],
      ["prunes again", { sync: "kill -KILL 0" }, [0, 30, 31, 32]],
    ])("recovers from a run that is killed before it %s", async (_, before, kept) => {
      using volume = smallVolume(4);
      const { code, files } = await run(volumeWith([30, 31, 32, 33], volume.path), { before });
      expect(code).toBe(137);
      expect(files.filter((name) => name.endsWith(".kvbackup.zst"))).toEqual(filesOf(...kept));
      expect(await run(volume.path)).toMatchObject({ code: 0, files: filesOf(0, 30, 31) });
    });
  });
});

// Otherwise kube-state-metrics may expect the runs at other times, and KvnodeBackupMissing fires.
test.if(HAS_HELM).each([
  ["", "UTC"],
  // As under --reuse-values from a chart without this value.
  ["backup.timeZone=null", "UTC"],
  ["backup.timeZone=Asia/Tokyo", "Asia/Tokyo"],
])("the chart's schedule with %p is in the time zone %s", async (values, timeZone) => {
  const all = await render(`backup.enabled=true,${values}`);
  expect(all.find(({ kind }) => kind === "CronJob")).toMatchObject({ spec: { timeZone } });
});

describe.if(HAS_HELM && has("promtool"))("the chart's alerts for backups", () => {
  const healthy = cronJobScrape({ next: 1_440 });
  const failed = (labels?: string) => cronJobScrape({ scheduled: 0, next: 1_440 }, labels);
  const elsewhere = failed('namespace="other",cronjob="kvnode-backup"');
  test.each<[string, boolean, Scrape, string[]]>([
    ["report its failure", true, failed(), ["KvnodeBackupFailed", "KvnodeBackupMissing"]],
    ["ignore another release", true, new Map([...healthy, ...elsewhere]), []],
    ["report that the CronJob has no metrics", true, elsewhere, ["KvnodeBackupMissing"]],
    ["are left out without backups", false, elsewhere, []],
  ])("%s", async (_, enabled, scrape, alerts) => {
    const all = await render(`podMonitor.enabled=true,backup.enabled=${enabled}`);
    const directory = newDirectory();
    const rules = join(directory, "rules.json");
    fs.writeFileSync(rules, JSON.stringify(find(all, "PrometheusRule").spec));
    expect(await evaluate(directory, [{ scrape, minutes: 200 }], [fired(alerts)], rules)).toBe("");
  });
});
