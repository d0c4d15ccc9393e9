/** Runs the archive's writer and its check as the chart and the systemd units do. */
import { describe, expect, test } from "bun:test";
import * as fs from "node:fs";
import { join, resolve } from "node:path";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";
import { KVNODE_COMMAND, runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { HAS_S3, s3Env, startS3 } from "../support/processes/s3-server.ts";
import { has } from "../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { containersOf, find, launchOf, podOf, type Resource, render } from "./rendered-chart.ts";
import { deploymentScrape, evaluate, fired, type Scrape } from "./timeline.ts";

const UNITS = resolve(import.meta.dir, "../../deploy/systemd");
const newDirectory = temporaryDirectories(FAST_ROOT);

interface Launch {
  /** The arguments of kvnode. */
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

async function startNode(env: Record<string, string>) {
  const PORT = String(freePort());
  const node = startKvnode(["serve"], { env: { PORT, DATA_DIR: "none", ...env } });
  const url = `${env.TLS_CERT ? "https" : "http"}://127.0.0.1:${PORT}`;
  return { url, [Symbol.asyncDispose]: async () => void (await node.stop()) };
}

/** The check fails without the writer, and passes with it. */
async function expectArchive(writer: Launch, check: Launch): Promise<void> {
  const checked = async () => (await runKvnode(check.args, check)).code;
  expect(await checked()).toBe(2);
  const running = startKvnode(writer.args, writer);
  await running.until(async () => (await checked()) === 0, { intervalMs: 500, timeoutMs: 60_000 });
  expect(await running.stop()).toMatchObject({ code: 0 });
}

describe.if(has("helm"))("the chart's writer", () => {
  /** Runs the container against a node with the release's password and with TLS. */
  async function expectChartArchive(values: string, secrets: Resource[] = []): Promise<void> {
    const all = [
      ...(await render(`archive.enabled=true,tls.existingSecret=tls,${values}`)),
      ...secrets,
    ];
    const container = containersOf(find(all, "Deployment", "kvnode-archive"))[0]!;
    const { argv, env: given } = launchOf(container, all);
    const [volume, { tls }] = [newDirectory(), new Credentials(newDirectory())];
    await using node = await startNode({
      ...tls,
      REQUIREPASS: atob(find(all, "Secret").data!.password!),
    });
    expect({ ...given }).toMatchObject({
      KVNODE_URL: expect.stringMatching(/^https:/),
      KVNODE_CA: "/tls/ca.crt",
    });
    const env = { ...given, KVNODE_URL: node.url, KVNODE_CA: tls.TLS_CA };
    const launch = (words: readonly string[]) => {
      return { args: words.slice(1).map((word) => word.replace(/^\/archive/, volume)), env };
    };
    await expectArchive(launch(argv), launch(container.readinessProbe!.exec!.command));
  }

  test("keeps an archive on its claim", () => expectChartArchive(""));

  test.if(LONG_SUITE && HAS_S3)("keeps an archive on S3", async () => {
    await using s3 = await startS3(newDirectory());
    const entries = Object.entries(s3Env(s3.endpoint)).map(([name, text]) => [name, btoa(text)]);
    const data = Object.fromEntries(entries);
    const secret = { kind: "Secret", metadata: { name: "s3", labels: {} }, data };
    const values = "archive.destination=s3://vault/shop,archive.existingSecret=s3";
    await expectChartArchive(values, [secret]);
    expect((await s3.client.list({ prefix: "shop/" })).keyCount).toBeGreaterThan(0);
  });

  test("is replaced without an overlap, and passes the network policy", async () => {
    const all = await render(
      "archive.enabled=true,networkPolicy.enabled=true,networkPolicy.from=null",
    );
    const writer = find(all, "Deployment", "kvnode-archive");
    expect(writer.spec).toMatchObject({ replicas: 1, strategy: { type: "Recreate" } });
    const { ingress } = find(all, "NetworkPolicy").spec as {
      ingress: [{ from: [{ podSelector: { matchLabels: object } }] }];
    };
    expect(podOf(writer)?.metadata.labels).toMatchObject(
      ingress[0].from[0].podSelector.matchLabels,
    );
  });

  test.each([
    ["", ["kvnode-archive"], ["kvnode-archive"]],
    ["archive.existingClaim=own", [], ["own"]],
    ["archive.destination=s3://vault,archive.existingSecret=s3", [], []],
  ])("has the right claim with %p", async (values, created, mounted) => {
    const all = await render(`archive.enabled=true,${values}`);
    const claims = all.filter(({ kind }) => kind === "PersistentVolumeClaim");
    expect(claims.map(({ metadata }) => metadata.name)).toEqual(created);
    const text = JSON.stringify(find(all, "Deployment", "kvnode-archive"));
    expect([...(text.match(/(?<="claimName":")[^"]+/g) ?? [])]).toEqual(mounted);
  });

  const elsewhere = deploymentScrape(0, "other-kvnode-archive");
  test.if(has("promtool")).each<[string, boolean, Scrape, string[]]>([
    ["reports a lag", true, deploymentScrape(0), ["KvnodeArchiveLags"]],
    ["ignores another release", true, new Map([...deploymentScrape(1), ...elsewhere]), []],
    ["reports that there are no metrics", true, elsewhere, ["KvnodeArchiveLags"]],
    ["is left out without an archive", false, elsewhere, []],
  ])("has an alert that %s", async (_, enabled, scrape, alerts) => {
    const all = await render(`podMonitor.enabled=true,archive.enabled=${enabled}`);
    const directory = newDirectory();
    const rules = join(directory, "rules.json");
    fs.writeFileSync(rules, JSON.stringify(find(all, "PrometheusRule").spec));
    expect(await evaluate(directory, [{ scrape, minutes: 10 }], [fired(alerts)], rules)).toBe("");
  });
});

describe("the systemd units", () => {
  const read = (name: string) => fs.readFileSync(join(UNITS, name), "utf8");

  /** `overrides` stand for the files of variables. */
  function launchOfUnit(name: string, state: string, overrides: Record<string, string>): Launch {
    const unit = read(name);
    const [, directory] = /^StateDirectory=(.*)$/m.exec(unit) ?? [];
    const lines = unit.replaceAll(`/var/lib/${directory}`, state);
    const own = lines.matchAll(/^Environment=(\w+)=(.*)$/gm).map(([, key, text]) => [key, text]);
    const env: Record<string, string> = { ...Object.fromEntries(own), ...overrides };
    const [, words = ""] = /^ExecStart=\/usr\/local\/bin\/kvnode (.*)$/m.exec(unit) ?? [];
    const expand = (word: string) => word.replace(/\$\{(\w+)\}/, (_, key) => env[key] ?? "");
    return { args: words.split(" ").map(expand), env };
  }

  test("keep an archive, and check it", async () => {
    const [state, REQUIREPASS] = [newDirectory(), crypto.randomUUID()];
    await using node = await startNode({ REQUIREPASS });
    await expectArchive(
      launchOfUnit("kvnode-archive.service", state, { REQUIREPASS, KVNODE_URL: node.url }),
      launchOfUnit("kvnode-archive-check.service", state, {}),
    );
  });

  test.if(has("systemd-analyze"))("are accepted by systemd", () => {
    const directory = newDirectory();
    const names = fs.readdirSync(UNITS).filter((name) => name.startsWith("kvnode-archive"));
    for (const name of names) {
      const unit = read(name).replace("/usr/local/bin/kvnode", KVNODE_COMMAND.join(" "));
      fs.writeFileSync(join(directory, name), unit);
    }
    const files = names.map((name) => join(directory, name));
    const { exitCode, stderr } = Bun.spawnSync(["systemd-analyze", "verify", ...files]);
    expect({ exitCode, output: stderr.toString() }).toEqual({ exitCode: 0, output: "" });
  });
});
