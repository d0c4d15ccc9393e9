/** `kvnode import` of the output of real programs into a real node. */
import { afterAll, expect, test } from "bun:test";
import { expectExit } from "../support/checks/expect-outcome.ts";
import { call } from "../support/http/call.ts";
import { MAX_VALUE_BYTES, startHttpGroup } from "../support/in-process/http-group.ts";
import { startEtcd } from "../support/processes/etcd.ts";
import { freePort } from "../support/processes/free-port.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);

const group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
afterAll(() => group.stop());

function importText(stdin: string, ...flags: string[]) {
  return runKvnode(["import", "-", "--node", group.leader.url, ...flags], { stdin });
}

async function stored(prefix: string) {
  const { body } = await call("GET", `${group.leader.url}/kv?prefix=${prefix}`);
  return (body.items as Record<string, unknown>[]).map(({ version: _, ...item }) => item);
}

test("selected columns are stored, and kvnode list --json output can be imported", async () => {
  const columns = ["--key-column", "id", "--value-column", "name"];
  const first = await importText("Users\nid,name,city,ttl\nold/1,Ada,Rome,600\n", ...columns);
  expect(first.stderr).toMatch(/Skipped line 1.*\nIgnored the columns "city"/);
  const listing = await runKvnode(["list", "--json", "--prefix=old/", "--node", group.leader.url]);
  expect((await importText(listing.stdout.replace("old/", "new/"))).code).toBe(0);
  expect(await stored("new/")).toEqual([{ key: "new/1", value: "Ada", ttl: expect.any(String) }]);
});

test("an oversized value is reported by key, and nothing is written", async () => {
  // The value with the most characters is not the one with the most bytes.
  const rows = Array.from({ length: 1_500 }, (_, index) => `size/${index},1\n`).join("");
  const long = `size/long,${"x".repeat(MAX_VALUE_BYTES - 2)}\n`;
  const large = `size/large,${"ü".repeat(MAX_VALUE_BYTES / 2 + 1)}\n`;
  const finished = await importText(`key,value\n${long}${rows}${large}`);
  expectExit(finished, 1, 'line 1503: the value of "size/large"');
  expect(await stored("size/")).toEqual([]);
});

test("a dry run applies the node's limits, and writes nothing", async () => {
  const rows = Array.from({ length: 2_500 }, (_, index) => `dry/${index},1\n`).join("");
  const large = `dry/large,${"x".repeat(MAX_VALUE_BYTES + 1)}\n`;
  const [fits, exceeds, unchecked] = await Promise.all([
    importText(`key,value\n${rows}`, "--dry-run"),
    importText(`key,value\n${large}`, "--dry-run"),
    importText(`key,value\n${large}`, "--dry-run", "--node", `127.0.0.1:${freePort()}`),
  ]);
  expect([fits.code, exceeds.code, unchecked.code]).toEqual([0, 1, 0]);
  expect(exceeds.stderr).toContain('the value of "dry/large"');
  expect(unchecked.stderr).toContain("limits were not checked");
  expect(await stored("dry/")).toEqual([]);
});

test.if(has("etcd") && has("etcdctl"))("etcdctl get -w json", async () => {
  await using etcd = await startEtcd(newDirectory());
  const { url } = etcd;
  const etcdctl = (...args: string[]) => Bun.$`etcdctl --endpoints ${url} ${args}`.text();
  const get = (...flags: string[]) => etcdctl("get", "", "--prefix", "-w", "json", ...flags);
  const lease = (await etcdctl("lease", "grant", "600")).split(" ")[1];
  await etcdctl("put", "etcd/lock", "me", `--lease=${lease}`);
  await etcdctl("put", "etcd/empty", "--", "");
  await Bun.$`etcdctl --endpoints ${url} put etcd/bytes < ${Buffer.from([255, 0])}`.quiet();
  const refusals = await Promise.all([
    importText(await get()),
    importText(await get("--limit=1")),
    importText(await get("--keys-only"), "--lease-ttl", "600"),
  ]);
  expect(refusals.map(({ code, stderr }) => [code, stderr])).toEqual([
    [2, expect.stringContaining("--lease-ttl")],
    [2, expect.stringContaining("incomplete")],
    [2, expect.stringContaining("--keys-only")],
  ]);
  expect(await stored("etcd/")).toEqual([]);
  await importText(await get("--hex"), "--lease-ttl", "600");
  expect(await stored("etcd/")).toEqual([
    { key: "etcd/bytes", base64: "/wA=" },
    { key: "etcd/empty", value: "" },
    { key: "etcd/lock", value: "me", ttl: expect.any(String) },
  ]);
});
