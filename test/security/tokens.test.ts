/** Tokens on a real node: how clients present them, and reloading the tokens file. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { Credentials } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const credentials = new Credentials(makeDirectory());
const nodes = new Nodes(credentials);
const { TOKENS_FILE } = credentials.access;
const { write: token } = credentials.tokens;
let node: GroupNode;

beforeAll(async () => {
  [, node] = await nodes.group({ ...credentials.access, LOG_LEVEL: "warn" });
});
afterAll(() => nodes[Symbol.asyncDispose]());

const put = async (headers: Record<string, string>, query = "") =>
  (await nodes.ask(node, `PUT /kv/a${query}`, { headers, body: { value: 1 } })).status;

test("a token works as Bearer or Basic password, with a case-insensitive scheme", async () => {
  expect(await put({ AUTHORIZATION: `bEaReR  ${token}` })).toBe(200);
  expect(await put({ authorization: `Basic ${btoa(`anybody:${token}`)}` })).toBe(200);
  expect(await put({ authorization: `basic ${btoa(`:${token}`)}` })).toBe(200);
});

test("nothing else is accepted as a token", async () => {
  const [hash] = /sha256:\w+/.exec(readFileSync(TOKENS_FILE, "utf8")) ?? [];
  const wrong = [token, "Bearer", `Bearer ${hash}`, `Bearer ${token}x`, `Basic ${token}`];
  const statuses = await Promise.all([
    ...wrong.map((authorization) => put({ authorization })),
    put({}, `?token=${token}&access_token=${token}`),
    put({ cookie: `token=${token}` }),
    put({ "x-kvnode-forwarded": "node1" }),
    put({ "x-kvnode-forwarded": "node1", "x-kvnode-proof": "1 x" }),
  ]);
  expect(new Set(statuses)).toEqual(new Set([401]));
  await node.untilPrinted('"from":"127.0.0.1","tries":6');
  const { text } = await nodes.ask(node, "GET /metrics", { as: "read" });
  expect(text).toContain('kvnode_events_total{event="access.denied"} 6');
  expect(node.stdout()).not.toContain(token);
});

test("a cross-site page can't use the browser's saved password", async () => {
  const headers = { authorization: `Basic ${btoa(`:${token}`)}`, "sec-fetch-site": "cross-site" };
  const followed = { ...headers, "sec-fetch-dest": "document" };
  expect([await put(headers), await put(followed)]).toEqual([403, 403]);
  expect((await nodes.ask(node, "GET /kv/a", { headers })).body.error).toBe("foreign_page");
  expect((await nodes.ask(node, "GET /", { headers: followed })).status).toBe(200);
});

test("the last valid tokens stay in effect while the file is half written", async () => {
  writeFileSync(TOKENS_FILE, readFileSync(TOKENS_FILE).subarray(0, 100));
  await node.untilPrinted("line 2 must end with sha256");
  writeFileSync(TOKENS_FILE, "");
  await node.untilPrinted("it is empty");
  expect(await put(credentials.as("write"))).toBe(200);
});

test("a revoked token is refused, and its watch ends", async () => {
  const watch = await nodes.open(node, "GET /watch", { as: "write" });
  const backup = await nodes.open(node, "GET /backup?follow=true", { as: "write" });
  credentials.admit(["read", "admin", "app", "appAdmin"]);
  expect(await watch.text()).toContain("caught-up");
  expect(backup.status).toBe(200);
  await backup.text();
  expect(await put(credentials.as("write"))).toBe(401);
  expect(await put(credentials.as("admin"))).toBe(200);
  await node.untilPrinted('"asked":{"added":[],"removed":["write (write)"]}');
});

test("all clients are rejected until a valid file has been loaded", async () => {
  rmSync(TOKENS_FILE);
  const alone = nodes.start({ TOKENS_FILE });
  await nodes.ready(alone);
  await alone.untilPrinted("all clients are rejected");
  expect((await nodes.ask(alone, "GET /kv", { as: "admin" })).status).toBe(401);
  expect((await nodes.ask(alone, "GET /kv")).status).toBe(401);
  credentials.admit(["admin"]);
  await alone.untilPrinted("audit");
  expect((await nodes.ask(alone, "GET /kv", { as: "admin" })).status).toBe(200);
  // Without PEER_SECRET, the node admits no peer.
  expect((await nodes.ask(alone, "GET /peer", { as: "admin" })).status).toBe(401);
});
