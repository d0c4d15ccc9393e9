/** Tests every route with every token, on real nodes with TLS, tokens and a secret. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { RULES, ruleOf } from "#server/http/access/rules.ts";
import { rulesTable } from "../../scripts/doc-tables.ts";
import { Credentials, HOLDER_NAMES, type Holder } from "../support/processes/credentials.ts";
import type { GroupNode } from "../support/processes/kvnode-process.ts";
import { logged, Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const nodes = new Nodes(new Credentials(makeDirectory()));
const at = {} as Record<"leader" | "follower" | "worker" | "controller", GroupNode>;
const replicas = {} as Record<"group" | "cluster", readonly GroupNode[]>;

beforeAll(async () => {
  const [group, cluster] = await Promise.all([nodes.group(), nodes.cluster(makeDirectory())]);
  [at.leader, at.follower] = group;
  [at.controller, at.worker] = [cluster.controller, cluster.workers[0]];
  [replicas.group, replicas.cluster] = [group, cluster.workers];
});
afterAll(() => nodes[Symbol.asyncDispose]());

const REFUSALS = new Set(["unauthenticated", "forbidden"]);

/** The expected access rules, written independently of the table in the source. */
function admitted(call: string): readonly (Holder | undefined)[] {
  if (/^GET \/(health|ready)$/.test(call)) return [undefined, ...HOLDER_NAMES];
  if (/^POST \/(heartbeat|presence|hold|watch|transact|steps\/\w+)$|\/peer$/.test(call)) return [];
  if (/ \/via\/(leader|any)\//.test(call)) return admitted(call.replace(/\/via\/\w+/, ""));
  if (/^(POST|PATCH) \/(admin|config|restore|replicate|pull|via)/.test(call)) return ["admin"];
  if (/^(POST|DELETE) \/members/.test(call)) return ["admin"];
  if (/ \/(slowlog|clients|top)$/.test(call)) return ["admin"];
  const onKeys = / \/(kv|databases|usage|watch|batch|settle|get|set|put|read|write)\b/.test(call);
  const harmless = / \/($|ui|swagger|playground|stories|ping)/.test(call);
  return [
    ...(call.startsWith("GET") ? (["read"] as const) : []),
    ...(["write", "admin"] as const),
    ...(onKeys || harmless ? (["app", "appAdmin"] as const) : []),
  ];
}

test("docs/reference/access.md has the table of rules", async () => {
  const page = await Bun.file(`${import.meta.dir}/../../docs/reference/access.md`).text();
  expect(page).toContain(`-->\n${rulesTable()}\n<!--`);
});

describe.each(["follower", "worker", "controller"] as const)("a %s", (kind) => {
  test("allows each endpoint for exactly the permitted callers", async () => {
    const holders = [undefined, ...HOLDER_NAMES];
    for (const { method, path } of RULES) {
      const call = `${method} ${path.replace("*", "app/k")}`;
      // Every endpoint rejects this body, so nothing changes.
      const body = method === "GET" ? undefined : [];
      const answers = await Promise.all(
        holders.map((as) => nodes.ask(at[kind], call, { as, body })),
      );
      const through = holders.filter((_, index) => !REFUSALS.has(answers[index]!.body.error));
      expect({ call, through }).toEqual({ call, through: [...admitted(call)] });
    }
  });

  test("has a rule for each route, and documents it in /swagger", async () => {
    const { body } = await nodes.ask(at[kind], "GET /swagger/json", { as: "read" });
    expect(Object.keys(body.paths).length).toBeGreaterThan(10);
    for (const [path, operations] of Object.entries<object>(body.paths)) {
      for (const [method, operation] of Object.entries(operations)) {
        const needs = ruleOf(method.toUpperCase(), path)?.needs ?? "a rule";
        expect([method, path, operation["x-kvnode-role"]]).toEqual([method, path, needs]);
      }
    }
  });

  test("reports https addresses, and never a secret", async () => {
    const { text } = await nodes.ask(at[kind], "GET /status", { as: "read" });
    expect(text).toContain("https://127.0.0.1");
    const { tokens, access } = nodes.credentials;
    for (const hidden of ["http://", access.PEER_SECRET, ...Object.values(tokens)]) {
      expect(text + at[kind].stdout()).not.toContain(hidden);
    }
  });
});

describe.each(["leader", "follower", "worker"] as const)(
  "a token with a prefix on a %s",
  (kind) => {
    const ask = (call: string, body?: unknown, headers = {}) =>
      nodes.ask(at[kind], call, { as: "app", body, headers });
    const put = (key: string, value: unknown) => ({ put: key, value });

    beforeAll(async () => {
      for (const key of ["app", "app/mine", "app0", "secret"]) {
        await nodes.ask(at[kind], `PUT /kv/${key}`, { as: "write", body: { value: key } });
      }
      await nodes.replicated(...replicas[kind === "worker" ? "cluster" : "group"]);
    });

    test("can't access other keys, however they are specified", async () => {
      const item = { key: "secret", value: 1 };
      const edges = ["app", "app0", "APP/x", "app%252Fx", "%2Fapp/x", "app%5Cx", "app%EF%BC%8Fx"];
      const calls: [string, unknown?][] = [
        ...edges.map((key): [string] => [`GET /kv/${key}`]),
        ...["", "?raw", "?level=linearizable", "?wait=1s", "?atleast=1.1"].map(
          (query): [string] => [`GET /kv/secret${query}`],
        ),
        ["HEAD /kv/secret"],
        ["GET /kv/?key=secret"],
        ["GET /kv/app?wait=1s"],
        ["GET /get/secret"],
        ["GET /read?key=secret"],
        ["GET /kv?prefix=s"],
        ["GET /watch?prefix=s"],
        ["DELETE /kv/secret"],
        ["PUT /kv/secret", { value: 1 }],
        ["PUT /kv/secret?raw", 1],
        ["PATCH /kv/secret", { ttl: "1s" }],
        ["POST /set", item],
        ["POST /write", item],
        ["POST /write?key=secret&value=1", { ...item, key: "app/x" }],
        ["PUT /put/secret", item],
        ["POST /settle", { key: "secret", idempotencyKey: "a" }],
        ["POST /batch", { do: [put("app/x", 1), { get: "secret" }] }],
        ["POST /batch", { if: [{ key: "secret", exists: false }], do: [put("app/x", 1)] }],
      ];
      for (const [call, body] of calls) {
        const { status } = await ask(call, body, { "x-kvnode-forwarded": "node1" });
        expect([call, status]).toEqual([call, 403]);
      }
      expect((await ask("GET /kv/?key=app/x&key=secret")).status).toBe(400);
      expect((await ask("GET /kv/app/x?key=secret")).status).toBe(400);
      expect((await ask("GET /kv/app%2F..%2Fsecret")).status).toBe(404);
      expect((await ask("GET /kv/%61pp%2fmine?level=linearizable")).body.value).toBe("app/mine");
      expect((await ask("GET /")).text).not.toMatch(/\d keys/);
    });

    test("lists only its own keys", async () => {
      for (const query of ["", "?prefix=ap", "?after=a", "?prefix=app/m"]) {
        const { body } = await ask(`GET /kv${query}`);
        expect(body.items).toContainEqual(expect.objectContaining({ key: "app/mine" }));
        for (const { key } of body.items) expect(key).toStartWith("app/");
      }
    });

    test("watches only its own keys, even within a batch", async () => {
      const { body } = await nodes.open(at[kind], "GET /watch", { as: "app" });
      const batch = { do: [put("secret{a}", 1), put("app/{a}", `for ${kind}`)] };
      let [told, sent] = ["", false];
      for await (const bytes of body!) {
        told += Buffer.from(bytes);
        if (told.includes(`for ${kind}`)) break;
        if (sent || !told.includes("caught-up")) continue;
        sent = true;
        await nodes.ask(at[kind], "POST /batch", { as: "write", body: batch });
      }
      expect(told).toContain("app/mine");
      expect(told).not.toMatch(/"key":"(?!app\/)/);
    });

    test("has its own idempotency keys", async () => {
      const [key, headers] = [`app/count-${kind}`, { "idempotency-key": kind }];
      const add = async (as: Holder) =>
        (await nodes.ask(at[kind], `PATCH /kv/${key}`, { as, headers, body: { add: 1 } })).body
          .value;
      const doubt = { key, idempotencyKey: kind };
      const settled = await nodes.ask(at[kind], "POST /settle", { as: "admin", body: doubt });
      expect(settled.body.outcome).toBe("void");
      expect([await add("app"), await add("write"), await add("app")]).toEqual([1, 2, 1]);
      expect((await ask("POST /settle", doubt)).body.outcome).toBe("applied");
      const quoted = { key, idempotencyKey: `"${kind}"` };
      expect((await ask("POST /settle", quoted)).body.outcome).toBe("applied");
    });
  },
);

test("a short Host header can't bypass the access rules", async () => {
  for (const host of ["a", "ab", "abc", "a/kv", "a?"]) {
    const answer = await fetch(`${at.leader.url}/ui/dump`, {
      headers: { host, ...nodes.credentials.as("app") },
      tls: { rejectUnauthorized: false },
    });
    expect([host, answer.ok]).toEqual([host, false]);
  }
});

test("addresses inside values are not rewritten", async () => {
  const value = "http://db1:5000";
  await nodes.ask(at.leader, "PUT /kv/url", { as: "write", body: { value } });
  expect((await nodes.ask(at.leader, "GET /status", { as: "read" })).body.data.url).toBe(value);
});

test("proxied requests keep the permissions of their token", async () => {
  const put = async (node: GroupNode, path: string, as: Holder) =>
    (await nodes.ask(node, `PUT /via/${path}`, { as, body: { value: 1 } })).status;
  expect(await put(at.follower, "leader/kv/app/a", "app")).toBe(200);
  expect(await put(at.follower, "leader/kv/secret", "app")).toBe(403);
  expect(await put(at.controller, "w2/kv/a", "write")).toBe(200);
  expect(await put(at.controller, "any/kv/app/a", "app")).toBe(200);
  for (const [node, via] of [
    [at.follower, "/via/leader"],
    [at.controller, "/via/any"],
  ] as const) {
    const status = async (method: string, path: string, body?: unknown) =>
      (await nodes.ask(node, `${method} ${via}${path}`, { as: "app", body })).status;
    expect(await status("PATCH", "/kv/app/a", { ttl: "1h" })).toBe(200);
    expect(await status("PATCH", "/kv/secret", { ttl: "1h" })).toBe(403);
    for (const path of ["/kv/secret", "/kv?prefix=s", "/usage?prefix=s", "/watch?prefix=s"]) {
      expect([path, await status("GET", path)]).toEqual([path, 403]);
    }
  }
});

test("workers authenticate with the secret for backups and pulls", async () => {
  expect((await nodes.ask(at.worker, "GET /backup", { as: "read" })).text).toContain("sha256");
  const pulled = await nodes.ask(at.worker, "POST /pull", { as: "admin", body: { source: "w2" } });
  expect(pulled.body.success).toBe(true);
});

test("the audit line has the caller, address, request and outcome", async () => {
  await nodes.ask(at.leader, "PATCH /config", { as: "write", body: { writeQuorum: 0 } });
  await nodes.ask(at.leader, "POST /admin/set_quorum", { as: "admin", body: { quorum: 9 } });
  await nodes.ask(at.leader, "PATCH /config", { as: "admin", body: { writeQuorum: 2 } });
  await nodes.ask(at.leader, "POST /admin/promote", { as: "admin" });
  await at.leader.untilPrinted("/admin/promote");
  expect(logged(at.leader, "audit").slice(-4)).toMatchObject([
    { who: "write", from: "127.0.0.1", what: "PATCH /config", outcome: "forbidden" },
    { who: "admin", asked: { writeQuorum: 9 }, outcome: "invalid_request" },
    { who: "admin", asked: { writeQuorum: 2 }, outcome: "done" },
    { who: "admin", what: "POST /admin/promote", outcome: "done" },
  ]);
  await nodes.ask(at.controller, "POST /admin/drain", { as: "admin", body: { worker: "w3" } });
  await at.controller.untilPrinted('"asked":{"worker":"w3","undo":false},"outcome":"done"');
  const joined = logged(at.controller, "audit").filter(({ what }) => what === "POST /heartbeat");
  expect(joined).toMatchObject(Array(3).fill({ who: "(node)", outcome: "done" }));
});
