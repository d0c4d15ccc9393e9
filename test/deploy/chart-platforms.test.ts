/** The chart on other people's platforms: quotas, IPv6, meshes, OpenShift and load balancers. */
import { describe, expect, test } from "bun:test";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readSettings } from "#server/config/read-settings.ts";
import { version } from "../../package.json";
import { AS_PID_1, CAN_BE_PID_1 } from "../process/stop/process-one.ts";
import { KVNODE_COMMAND, startKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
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

const GUIDE = join(import.meta.dir, "../../docs/operate/kubernetes-platforms.md");
const newDirectory = temporaryDirectories();

const podsOf = (all: readonly Resource[]) => all.flatMap((each) => podOf(each) ?? []);
const nodeOf = (all: readonly Resource[]) => containersOf(find(all, "StatefulSet"))[0]!;
const servicesOf = (all: readonly Resource[]) => all.filter(({ kind }) => kind === "Service");

/** The first block of YAML after a heading of the guide. */
function valuesUnder(heading: string): object {
  const section = readFileSync(GUIDE, "utf8").split(`## ${heading}\n`)[1];
  return Bun.YAML.parse(section!.split("```yaml")[1]!.split("```")[0]!) as object;
}

/** Unlike `--set`, a file passes on any text as it is. */
function template(values: object, ...flags: string[]) {
  const file = join(newDirectory(), "values.json");
  writeFileSync(file, JSON.stringify(values));
  return helm("template", "kvnode", CHART, `--values=${file}`, ...flags);
}

async function renderWith(values: object, ...flags: string[]): Promise<Resource[]> {
  const { code, stdout, stderr } = await template(values, ...flags);
  expect(code, stderr).toBe(0);
  return Bun.YAML.parse(stdout) as Resource[];
}

/**
 * What the chart's checks say about these values, in a cluster that has the `live` resources, by
 * their paths. A real control plane takes too long to install for each push.
 */
async function checkAgainst(live: Record<string, object>, values: string): Promise<string> {
  const answers: Record<string, object> = {
    "/version": { major: "1", minor: "34", gitVersion: "v1.34.0" },
    "/api": { versions: ["v1"] },
    "/api/v1": {
      groupVersion: "v1",
      resources: ["Pod", "ConfigMap", "Service"].map((kind) => ({
        kind,
        name: `${kind.toLowerCase()}s`,
        namespaced: true,
      })),
    },
    "/apis": {
      groups: [{ name: "apps", versions: [{ groupVersion: "apps/v1", version: "v1" }] }],
    },
    "/apis/apps/v1": {
      groupVersion: "apps/v1",
      resources: [{ kind: "StatefulSet", name: "statefulsets", namespaced: true }],
    },
    ...live,
  };
  using server = serveLocally(({ url }) => {
    const answer = answers[new URL(url).pathname];
    return answer ? Response.json(answer) : new Response(null, { status: 404 });
  });
  const chart = newDirectory();
  const filter = (path: string) => !/templates\/(?!statefulset|_)/.test(path);
  cpSync(CHART, chart, { recursive: true, filter });
  const flags = ["--dry-run=server", "--disable-openapi-validation", "--take-ownership"];
  flags.push(`--kube-apiserver=${server.url}`, `--set=${values}`);
  return (await helm("template", "kvnode", chart, ...flags)).stderr;
}

describe.if(has("helm"))("the chart", () => {
  test.each([
    ["resources.limits.memory=16Gi", { memory: "128Mi" }],
    ["resources.limits.cpu=8", { memory: "128Mi", cpu: "100m" }],
  ])("gives its Jobs small limits with %s", async (values, limits) => {
    const all = await render(`${values},backup.enabled=true`);
    const containers = all.filter(({ kind }) => kind === "Job").flatMap(containersOf);
    expect(containers.map(({ resources }) => resources?.limits)).toEqual([limits, limits]);
  });

  const canIsolate = CAN_BE_PID_1 && has("ip");
  test.if(canIsolate)("has pods that answer over IPv6, and to their own commands", async () => {
    const all = await renderWith(valuesUnder("IPv6"), "--set=replicaCount=1");
    const { argv, env } = launchOf(nodeOf(all), all);
    // The node listens on every address, so it gets a network of its own.
    const script = `set -e; ip link set lo up
      "$@" ${argv.slice(1).join(" ")} &
      until "$@" health --ready; do kill -0 $!; done
      "$@" health --ready --node '[::1]:5000'
      bash -c 'exec 3<>/dev/tcp/::1/6379'`;
    const { finished } = startKvnode([], {
      command: [...AS_PID_1, "--net", "sh", "-c", script, "sh", ...KVNODE_COMMAND],
      env: { ...env, DATA_DIR: newDirectory() },
    });
    const { code, stderr } = await finished;
    expect(code, stderr).toBe(0);
  });

  test.each([
    ["", {}],
    ["tls.existingSecret=tls,tls.trustOnly=true", {}],
    ["tls.existingSecret=tls", { appProtocol: "https" }],
  ])("declares the protocol of its ports with %j", async (values, protocol) => {
    const ports = [
      { name: "http", port: 5000, ...protocol },
      { name: "redis", port: 6379 },
    ];
    const specs = servicesOf(await render(values)).map(({ spec }) => spec?.ports);
    expect(specs).toEqual([ports, ports]);
  });

  test("lets a mesh leave out every pod but the nodes", async () => {
    const podAnnotations = { "linkerd.io/inject": "enabled", team: "shop" };
    const values = { ...valuesUnder("Istio and Linkerd"), podAnnotations };
    const all = await renderWith(values, "--set=backup.enabled=true");
    const node = podOf(find(all, "StatefulSet"));
    expect(node?.metadata.annotations).toEqual(podAnnotations);
    const others = podsOf(all).filter((pod) => pod !== node);
    const annotations = { "linkerd.io/inject": "disabled", team: "shop" };
    expect(others).toMatchObject(Array(4).fill({ metadata: { annotations } }));
  });

  test("lets OpenShift choose the IDs, also from a parent chart", async () => {
    const values = { ...valuesUnder("OpenShift"), backup: { enabled: true } };
    const parent = newDirectory();
    cpSync(CHART, join(parent, "charts/kvnode"), { recursive: true });
    const dependencies = [{ name: "kvnode", version }];
    const chart = { apiVersion: "v2", name: "shop", version: "1.0.0", dependencies };
    writeFileSync(join(parent, "Chart.yaml"), JSON.stringify(chart));
    writeFileSync(join(parent, "values.yaml"), JSON.stringify({ kvnode: values }));
    const context = { runAsNonRoot: true, seccompProfile: { type: "RuntimeDefault" } };
    for (const all of [await renderWith(values), await render("", "shop", parent)]) {
      expect(podsOf(all).map(({ spec }) => spec.securityContext)).toEqual(Array(5).fill(context));
    }
  });

  test("exposes only the Service for clients", async () => {
    const all = await renderWith(valuesUnder("Clients outside the cluster"));
    expect(find(all, "Service")).toMatchObject({
      metadata: { annotations: { "networking.gke.io/load-balancer-type": "Internal" } },
      spec: { type: "LoadBalancer" },
    });
    const { metadata, spec } = find(all, "Service", "kvnode-nodes");
    expect(metadata).not.toHaveProperty("annotations");
    expect(spec).not.toHaveProperty("type");
  });

  test("reads an existing Secret only by the given keys", async () => {
    const auth = { existingSecret: "own", passwordKey: "redis.pass", peerSecretKey: "1" };
    const all = await renderWith({ auth }, "--set=backup.enabled=true,podMonitor.enabled=true");
    const keys = JSON.stringify(all).match(/(?<="name":"own","key":)[^,}]+/g);
    expect(new Set(keys)).toEqual(new Set(['"redis.pass"', '"1"']));
    const data = { "redis.pass": btoa("for clients"), 1: btoa("for nodes") };
    const secret = { kind: "Secret", metadata: { name: "own", labels: {} }, data };
    const { env } = launchOf(nodeOf(all), [...all, secret]);
    expect(env).toMatchObject({ REQUIREPASS: "for clients", PEER_SECRET: "for nodes" });
  });

  test("labels every claim, and keeps the labels by which a release is deleted", async () => {
    const claimLabels = { team: "shop", "app.kubernetes.io/instance": "other" };
    const all = await renderWith({ claimLabels }, "--set=backup.enabled=true");
    // Kubernetes overrides these labels with those of the StatefulSet's selector.
    const volumeClaimTemplates = [{ metadata: { name: "data", labels: claimLabels } }];
    expect(find(all, "StatefulSet")).toMatchObject({ spec: { volumeClaimTemplates } });
    const { labels } = find(all, "PersistentVolumeClaim", "kvnode-backup").metadata;
    expect(labels).toMatchObject({ team: "shop", "app.kubernetes.io/instance": "kvnode" });
  });

  test.each([
    ["", "", /^$/],
    ["", "claimLabels.team=shop", /claimLabels must stay \{\}.*Label the claims/],
    ["claimLabels.team=shop", "claimLabels.team=shop", /^$/],
    ["claimLabels.team=shop", "", /claimLabels must stay \{"team":"shop"\}/],
  ])("checks an upgrade from %j to %j", async (before, after, sentence) => {
    const set = find(await render(before), "StatefulSet");
    const live = { "/apis/apps/v1/namespaces/default/statefulsets/kvnode": set };
    expect(await checkAgainst(live, after)).toMatch(sentence);
  });

  test.each([
    ["auth.enabled=false", "service.type=NodePort", /pod kvnode-2, which still runs without a/],
    ["auth.enabled=false", "service.type=ClusterIP", /^$/],
    ["auth.enabled=true", "service.type=NodePort", /^$/],
  ])("exposes only pods that have the password: %j, then %j", async (before, after, sentence) => {
    const { spec } = podOf(find(await render(before), "StatefulSet"))!;
    const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "kvnode-2" }, spec };
    const live = { "/api/v1/namespaces/default/pods/kvnode-2": pod };
    expect(await checkAgainst(live, after)).toMatch(sentence);
  });

  // `--reuse-values` replaces the chart's defaults with those of the installed release.
  test("renders the same without the values that 1.0.0-rc.1 lacks", async () => {
    const chart = newDirectory();
    cpSync(CHART, chart, { recursive: true });
    const file = join(chart, "values.yaml");
    const defaults = Bun.YAML.parse(readFileSync(file, "utf8")) as Record<string, object>;
    const { service, claimLabels, jobPodAnnotations, archive, ...older } = defaults;
    writeFileSync(file, JSON.stringify({ ...older, auth: { enabled: true, existingSecret: "" } }));
    const values = "auth.existingSecret=own,backup.enabled=true,podMonitor.enabled=true";
    for (const each of [values, `${values},archive.enabled=true`]) {
      expect(await render(each, "kvnode", chart)).toEqual(await render(each));
    }
  });

  test("keeps the immutable fields of the StatefulSet of 1.0.0-rc.1", async () => {
    const spec: Record<string, unknown> = { ...find(await render(), "StatefulSet").spec };
    expect(spec).toMatchObject({ serviceName: "kvnode-nodes", podManagementPolicy: "Parallel" });
    expect(spec.selector).toEqual({
      matchLabels: {
        "app.kubernetes.io/name": "kvnode",
        "app.kubernetes.io/instance": "kvnode",
        "app.kubernetes.io/component": "node",
      },
    });
    expect(spec.volumeClaimTemplates).toEqual([
      {
        apiVersion: "v1",
        kind: "PersistentVolumeClaim",
        metadata: { name: "data" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Gi" } } },
      },
    ]);
  });

  test.each(["sentinel", "cluster", "none"])(
    "gives clients in any namespace a node's address with REDIS_DISCOVERY=%s",
    async (redisDiscovery) => {
      const all = await render(`env.REDIS_DISCOVERY=${redisDiscovery}`, "cache");
      const set = find(all, "StatefulSet", "cache-kvnode");
      const { env } = launchOf(containersOf(set)[0]!, all, "cache-kvnode-1");
      const redisAddress = "cache-kvnode-1.cache-kvnode-nodes.shop.svc:6379";
      const settings = { redisDiscovery, redisAddress };
      expect(readSettings({ env })).toMatchObject({ settings, ignored: [] });
      expect(set).toMatchObject({ spec: { serviceName: "cache-kvnode-nodes" } });
      const headless = find(all, "Service", "cache-kvnode-nodes");
      expect(headless).toMatchObject({ spec: { clusterIP: "None" } });
    },
  );

  const spellings = (text: string) => [
    `"${text}"`,
    ` '“${text}”' # as in production`,
    `\ufeff\`${text} # why\`\u00a0\r\n`,
    `# 1\r${text}`,
  ];

  test.each(spellings("N"))("reads a setting written as %j as a node does", async (form) => {
    const written = (text: string) => form.replace("N", text);
    const env = { WRITE_QUORUM: written("1"), MAX_MEMORY: written("300 MB"), HOST: written("::") };
    const all = await renderWith({ env });
    const { settings } = readSettings({ env: launchOf(nodeOf(all), all).env });
    expect(settings).toMatchObject({ writeQuorum: 1, maxMemoryBytes: 300_000_000, host: "::" });
    for (const quorum of ["0", "2"]) {
      const { stderr } = await template({ env: { WRITE_QUORUM: written(quorum) } });
      expect(stderr).toContain(`WRITE_QUORUM=${quorum} leaves no node to spare`);
    }
    const { stderr } = await template({ env: { MAX_MEMORY: written("2GiB") } });
    expect(stderr).toContain("does not fit into the limit");
  });
});
