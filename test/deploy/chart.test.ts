/** The chart, as far as rendering shows it. test/kubernetes runs it on a cluster. */
import { describe, expect, test } from "bun:test";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { variablesOf } from "#server/config/flags.ts";
import { CONTAINER_BYTES_MIN } from "#server/config/max-memory.ts";
import { readSettings } from "#server/config/read-settings.ts";
import { version } from "../../package.json";
import { commandLine } from "../support/in-process/command-line.ts";
import { has, hasLinux } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";
import {
  CHART,
  containersOf,
  find,
  helm,
  launchOf,
  podOf,
  type Resource,
  render,
} from "./rendered-chart.ts";

const EVERY_OPTION =
  "tls.existingSecret=certificates,backup.enabled=true,podMonitor.enabled=true," +
  "networkPolicy.enabled=true,archive.enabled=true";
const HAS_HELM = has("helm");
const newDirectory = temporaryDirectories();

const read = (path: string) => readFileSync(join(CHART, path), "utf8");

/** Parses a command line with the real CLI, but replaces the command's action. */
async function parse(argv: readonly string[]): Promise<Command> {
  const { promise, resolve } = Promise.withResolvers<Command>();
  const disarm = (command: Command) => {
    command.exitOverride();
    if (command.commands.length === 0) command.action(() => resolve(command));
    command.commands.forEach(disarm);
  };
  const program = commandLine();
  disarm(program);
  await program.parseAsync(argv.slice(1), { from: "user" });
  return promise;
}

async function settingsOf(all: readonly Resource[], podName?: string) {
  const { argv, env } = launchOf(containersOf(find(all, "StatefulSet"))[0]!, all, podName);
  return readSettings({ env, flags: variablesOf((await parse(argv)).opts()) });
}

test("the chart has the package's version", () => {
  expect(Bun.YAML.parse(read("Chart.yaml"))).toMatchObject({ version, appVersion: version });
});

// Helm reads no file outside a chart, and a link would break in a copy of the folder.
test("the chart has a current copy of the alerts", () => {
  const advice = "cp deploy/monitoring/kvnode.rules.yml deploy/helm/kvnode/files";
  expect(read("files/kvnode.rules.yml"), advice).toBe(read("../../monitoring/kvnode.rules.yml"));
});

test("the reference describes every value", () => {
  const page = read("../../../docs/reference/chart.md");
  const names = Object.keys(Bun.YAML.parse(read("values.yaml")) as object);
  expect(names.filter((name) => !page.includes(`\`${name}`))).toEqual([]);
});

describe.if(HAS_HELM)("the chart", () => {
  test("passes Helm's linter", async () => {
    const linted = await helm("lint", "--strict", CHART, `--set=${EVERY_OPTION}`);
    expect(linted.code, linted.stdout).toBe(0);
  });

  test("gives each node settings that it accepts without a warning", async () => {
    const all = await render();
    for (const number of [0, 1, 2]) {
      const { settings, given, ...warnings } = await settingsOf(all, `kvnode-${number}`);
      expect(warnings).toMatchObject({ ignored: [], misleading: undefined });
      expect([...given]).toContainValues(["REQUIREPASS", "PEER_SECRET", "AUTO_JOIN"]);
      expect(settings).toMatchObject({
        role: number === 0 ? "leader" : "follower",
        address: `http://kvnode-${number}.kvnode-nodes:5000`,
        redisAddress: `kvnode-${number}.kvnode-nodes.shop.svc:6379`,
        failoverMs: 2_000,
        security: { isOpen: false },
      });
    }
  });

  test.each([
    ["replicaCount=1,auth.enabled=false", { followers: [], security: { isOpen: true } }],
    ["replicaCount=7", { writeQuorum: 3 }],
    [EVERY_OPTION, { security: { requiresTls: true } }],
    ["tls.existingSecret=certificates,tls.trustOnly=true", { security: { requiresTls: false } }],
    ["env.FAILOVER_TIMEOUT=5s,env.EVICTION=lru", { failoverMs: 5_000, eviction: "lru" }],
  ])("gives a node valid settings with %s", async (values, settings) => {
    expect(await settingsOf(await render(values))).toMatchObject({ settings, ignored: [] });
  });

  test("gives each pod its own priority, and the others the default", async () => {
    const all = await render("replicaCount=5,leaderPriorities={10,0}");
    const directory = newDirectory();
    writeFileSync(join(directory, "kvnode"), '#!/bin/sh\necho "$LEADER_PRIORITY $1"', {
      mode: 0o755,
    });
    const started = [0, 1, 2].map((number) => {
      const { argv, env } = launchOf(
        containersOf(find(all, "StatefulSet"))[0]!,
        all,
        `kvnode-${number}`,
      );
      const PATH = `${directory}:${process.env.PATH}`;
      return `${Bun.spawnSync(argv, { env: { ...env, PATH } }).stdout}`;
    });
    expect(started).toEqual(["10 serve\n", "0 serve\n", " serve\n"]);
    await expect(render("leaderPriorities={101}")).rejects.toThrow("leaderPriorities");
  });

  test("lets a node without a password serve other pods, under its Services' names", async () => {
    const all = await render("auth.enabled=false,env.ALLOWED_HOSTS=kv.example.com");
    expect(launchOf(containersOf(find(all, "StatefulSet"))[0]!, all).env).toMatchObject({
      HOST: "0.0.0.0",
      ALLOWED_HOSTS: "kvnode.shop,kvnode-nodes.shop,kvnode-0.kvnode-nodes.shop,kv.example.com",
    });
  });

  test("passes on a large number, and ignores a setting that is null", async () => {
    const file = join(newDirectory(), "values.yaml");
    writeFileSync(file, "env: { MAX_MEMORY: 300000000, FAILOVER_TIMEOUT: null }");
    const { stdout } = await helm("template", "kvnode", CHART, `--values=${file}`);
    const { settings } = await settingsOf(Bun.YAML.parse(stdout) as Resource[]);
    expect(settings).toMatchObject({ maxMemoryBytes: 300_000_000, failoverMs: 2_000 });
  });

  test("runs only commands that the CLI accepts", async () => {
    const all = await render(EVERY_OPTION);
    const lines = all.flatMap(containersOf).flatMap((container) => {
      const preStop = container.lifecycle?.preStop.exec.command.at(-1)?.split("; ") ?? [];
      const { argv } = launchOf(container, all);
      return [argv.join(" ").replace(/^true /, "kvnode "), ...preStop];
    });
    const names: string[] = [];
    for (const line of lines.filter((each) => each.startsWith("kvnode "))) {
      names.push((await parse(line.split(" "))).name());
    }
    expect(names.toSorted().join(" ")).toBe("backup check health health remove serve");
  });

  test("changes its size without a restart, and removes members only to shrink", async () => {
    const [three, five] = await Promise.all([render(), render("replicaCount=5")]);
    expect(podOf(find(five, "StatefulSet"))).toEqual(podOf(find(three, "StatefulSet"))!);

    const members = find(three, "ConfigMap", "kvnode-members");
    const job = find(three, "Job", "kvnode-shrink");
    const weightOf = ({ metadata }: Resource) =>
      +(metadata.annotations?.["helm.sh/hook-weight"] ?? 0);
    expect(weightOf(members)).toBeLessThan(weightOf(job));
    const commandBeside = (running: Resource[]) =>
      launchOf(containersOf(job)[0]!, [members, ...running]).argv.join(" ");
    expect(commandBeside(five)).toBe(`kvnode member remove --all-except ${members.data?.MEMBERS}`);
    expect(commandBeside(three)).toStartWith("true ");
    expect(commandBeside([])).toStartWith("true ");
  });

  test("sends clients only to nodes, and keeps the Secret and the claims", async () => {
    const all = await render(EVERY_OPTION);
    const { selector } = find(all, "Service").spec as { selector: object };
    const selected = all.filter((each) => {
      return Bun.deepMatch(selector, podOf(each)?.metadata.labels ?? {});
    });
    expect(selected.map(({ kind }) => kind)).toEqual(["StatefulSet"]);
    const kept = all.filter(({ metadata }) => metadata.annotations?.["helm.sh/resource-policy"]);
    expect(kept.map(({ kind }) => kind)).toEqual([
      "Secret",
      "ConfigMap",
      ...Array(2).fill("PersistentVolumeClaim"),
    ]);
  });

  /** A real control plane takes too long to install for each push, so a small server answers. */
  async function renderBeside(
    template: string,
    existing: Record<string, object | false | undefined>,
    values: string,
  ) {
    const chart = newDirectory();
    const others = new RegExp(`templates/(?!${template}|_)`);
    cpSync(CHART, chart, { recursive: true, filter: (path) => !others.test(path) });
    const resources = (...kinds: string[]) => ({
      resources: kinds.map((kind) => ({ kind, name: `${kind.toLowerCase()}s`, namespaced: true })),
    });
    const answers: Record<string, object> = {
      "/version": { major: "1", minor: "34", gitVersion: "v1.34.0" },
      "/api": { versions: ["v1"] },
      "/apis": { groups: [] },
      "/api/v1": resources("Secret", "Service", "ConfigMap", "Pod"),
      "/apis/apps/v1": resources("StatefulSet"),
    };
    using server = serveLocally(({ url }) => {
      const { pathname } = new URL(url);
      const answer =
        answers[pathname] ?? existing[pathname.replace(/.*\/namespaces\/default\//, "")];
      if (!answer) return new Response(null, { status: 404 });
      return Response.json({ apiVersion: "v1", ...answer });
    });
    const flags = ["--dry-run=server", "--disable-openapi-validation", "--take-ownership"];
    const cluster = `--kube-apiserver=${server.url}`;
    return await helm("template", "kvnode", chart, cluster, `--set=${values}`, ...flags);
  }

  function renderSecret(
    { secret: data, isRunning }: { secret?: object; isRunning: boolean },
    values = "",
  ) {
    const existing = {
      "secrets/kvnode": data && { kind: "Secret", data },
      "services/kvnode-nodes": isRunning && { kind: "Service" },
    };
    return renderBeside("secret", existing, values);
  }

  test("does not return to the generated password once the pods have another", async () => {
    const running = await render("auth.existingSecret=own");
    const existing = {
      "secrets/kvnode": find(await render(), "Secret"),
      "statefulsets/kvnode": find(running, "StatefulSet"),
    };
    const { stderr } = await renderBeside("size", existing, "image.tag=next");
    expect(stderr).toContain("would apply again: set auth.existingSecret to own.");
    const { stdout } = await renderBeside("size", existing, "auth.existingSecret=own");
    expect(stdout).toContain('replaced-passwords: "kvnode/password/"');
  });

  test("does not return to a recorded password, unless its Secret is created again", async () => {
    const annotations = { "kvnode/replaced-passwords": "second/password/old-uid" };
    const installBeside = (uid: string) => {
      const existing = {
        "configmaps/kvnode-size": { kind: "ConfigMap", metadata: { annotations } },
        "secrets/second": { kind: "Secret", metadata: { uid } },
      };
      return renderBeside("size", existing, "auth.existingSecret=second");
    };
    expect((await installBeside("old-uid")).stderr).toContain("second has been replaced");
    expect((await installBeside("new-uid")).stdout).toContain("second/password/old-uid");
  });

  test("keeps the password and the peer secret that the cluster already has", async () => {
    const data = { password: btoa("old password"), "peer-secret": btoa("old secret") };
    const { stdout, stderr } = await renderSecret({ secret: data, isRunning: true });
    expect(Bun.YAML.parse(stdout), stderr).toMatchObject({ kind: "Secret", data });
  });

  test("draws no new password or peer secret for a running group", async () => {
    const running = { isRunning: true };
    expect((await renderSecret(running)).stderr).toContain("restore it by a rollback");
    const partial = { ...running, secret: { password: btoa("new") } };
    expect((await renderSecret(partial)).stderr).toContain("missing or incomplete");
    expect((await renderSecret(running, "auth.existingSecret=own")).code).toBe(0);
    expect((await renderSecret({ isRunning: false })).stdout).toContain("peer-secret");
  });

  test("works twice as a subchart, without a shared name or selector", async () => {
    const parent = newDirectory();
    cpSync(CHART, join(parent, "charts/kvnode"), { recursive: true });
    const dependencies = ["cache", "queue"].map((alias) => ({ name: "kvnode", version, alias }));
    const chart = { apiVersion: "v2", name: "shop", version: "1.0.0", dependencies };
    writeFileSync(join(parent, "Chart.yaml"), JSON.stringify(chart));
    const values = "global.site=east,cache.enabled=true,queue.replicaCount=5";
    const all = await render(values, "shop", parent);
    expect(new Set(all.map(({ kind, metadata }) => kind + metadata.name)).size).toBe(all.length);
    expect(find(all, "StatefulSet", "shop-queue").spec).toMatchObject({ replicas: 5 });
    const [cache, queue] = ["shop-cache", "shop-queue"].map((name) => find(all, "Service", name));
    expect(cache?.spec).not.toEqual(queue?.spec);
  });

  test("limits every metric in the alerts to the release's job", async () => {
    const all = await render("podMonitor.enabled=true");
    const job = "kvnode/default/kvnode";
    expect(JSON.stringify(find(all, "PodMonitor"))).toContain(`"replacement":"${job}"`);
    const expressionsOf = (file: unknown) =>
      (file as { groups: [{ rules: { expr: string }[] }] }).groups[0].rules.map(({ expr }) => expr);
    const limited = expressionsOf(find(all, "PrometheusRule").spec).join("\n");
    const original = expressionsOf(Bun.YAML.parse(read("files/kvnode.rules.yml"))).join("\n");
    expect(limited.replaceAll(`{job="${job}"}`, "").replaceAll(`job="${job}",`, "")).toBe(original);
    // What remains are functions, keywords and durations.
    const rest = limited
      .replace(/[\w:]+\{job="kvnode\/[^}]*\}/g, "")
      .replace(/\b(by|on|without|ignoring) \([^)]*\)|\w+\(|\b\d[\w.]*/g, "");
    const keywords = ["and", "or", "unless", "offset", "group", "min", "max", "sum"];
    expect(rest.match(/\w+/g)?.filter((word) => !keywords.includes(word))).toEqual([]);
  });

  test.each([
    ["replicas=5", /replicas.* not allowed/],
    ["persistence.enabled=false", /enabled.* not allowed/],
    ["resources.limits.memroy=1Gi", /memroy.* not allowed/],
    ["replicaCount=0", /to stop the group, run kubectl scale/],
    ["replicaCount=2", /cannot fail over/],
    ["replicaCount=4", /use 3 or 5/],
    ["replicaCount=9", /use 3, 5 or 7/],
    ["env.WRITE_QUORUM=2", /leaves no node to spare/],
    ["env.WRITE_QUORUM=0", /leaves no node to spare.* run kvnode quorum 1/],
    ["env.WRITE_QUORUM=00", /leaves no node to spare/],
    ["env.WRITE_QUORUM=08", /WRITE_QUORUM=8 leaves no node to spare/],
    ["env.WRITE_QUORUM=$(OTHER)", /write a whole number/],
    ["replicaCount=1,env.WRITE_QUORUM=0", /leaves no node to spare/],
    [`resources.limits.memory=${CONTAINER_BYTES_MIN - 1}`, /at least 256Mi/],
    ["resources.limits.memory=512m", /written like 512Mi/],
    ["resources=null", /resources.limits.memory is missing/],
    ["resources.requests.memory=1.5Gi", /above the limit of 512Mi/],
    ["env.MAX_MEMORY=2GiB", /does not fit into the limit/],
    ["env.MAX_MEMORY=600000kB", /does not fit into the limit/],
    ["env.MAX_MEMORY=600000kib", /does not fit into the limit/],
    ["env.MAX_MEMORY=.75gb", /does not fit into the limit/],
    ["env.HOST=127.0.0.1", /use "::" for IPv6/],
    ["service.type=LoadBalancer,auth.enabled=false", /full access to anyone/],
    ["service.type=NodePort,auth.enabled=false", /full access to anyone/],
    ["auth.passwordKey=pass", /set auth.existingSecret too/],
    ["auth.existingSecret=own,auth.peerSecretKey=password", /a key of its own/],
    ["env.DATA_DIR=/tmp", /must stay on the node's volume/],
    ["env.eviction=lru", /in capitals/],
    ["image.repository=kvnode:1.0", /its tag in image.tag/],
    ["fullnameOverride=shop.cache", /lowercase letters, digits and hyphens/],
    ["tls.trustOnly=true", /set tls.existingSecret too/],
    ["persistence.size=10", /with its unit/],
    ["backup.keepDays=0", /would keep no backup/],
    ["backup.keepLast=0", /keepLast.* 1/],
    ["backup.keepLast=all", /keepLast.* integer/],
    ["backup.schedule=daily", /five fields/],
    ["archive.enabled=true,archive.keep=7", /like 7d/],
    ["archive.enabled=true,archive.destination=/archive/../tmp", /on the archive's volume/],
    ["archive.enabled=true,archive.destination=s3://vault/shop", /set archive.existingSecret/],
    ["archive.enabled=true,archive.existingSecret=s3", /is for S3/],
    ["archive.enabled=true,archive.size=10", /like 10Gi/],
    ["archive.enabled=true,archive.memoryLimit=128Mi", /at least 512Mi/],
  ])("refuses %s in one sentence", async (values, sentence) => {
    const { code, stderr } = await helm("template", "kvnode", CHART, `--set=${values}`);
    const lines = stderr.split("\n").filter((line) => !/^$|--debug|:$/.test(line));
    expect({ code, lines }).toEqual({ code: 1, lines: [expect.stringMatching(sentence)] });
  });

  test("accepts the smallest container that a node needs", async () => {
    expect(await render(`resources.limits.memory=${CONTAINER_BYTES_MIN}`)).not.toBeEmpty();
  });

  test.if(hasLinux("GNU sed"))("is published with the name of the published image", async () => {
    const cwd = newDirectory();
    cpSync(CHART, join(cwd, "deploy/helm/kvnode"), { recursive: true });
    const workflow = Bun.YAML.parse(read("../../../.github/workflows/release.yml"));
    const { steps } = (workflow as { jobs: { chart: { steps: { run?: string }[] } } }).jobs.chart;
    // Only `helm package` runs. The other commands print their arguments.
    const script = `helm() { if [ "$1" = package ]; then command helm "$@"; else echo "$@"; fi; }
      ${steps.at(-1)?.run}`;
    const github = { GITHUB_REF_NAME: `v${version}`, GITHUB_REPOSITORY: "Owner/kvnode" };
    const env = { ...github, PATH: process.env.PATH, HOME: cwd };
    const calls = await Bun.$`bash -eo pipefail -c ${script}`.cwd(cwd).env(env).text();
    expect(calls).toEndWith(`push kvnode-${version}.tgz oci://ghcr.io/owner/charts\n`);
    const all = await render("", "kvnode", join(cwd, `kvnode-${version}.tgz`));
    const image = `ghcr.io/owner/kvnode:${version}`;
    expect(containersOf(find(all, "StatefulSet"))).toMatchObject([{ image }]);
  });
});
