/** The OpenAPI documents are valid, match the real responses, and generate a working client. */
import { afterAll, describe, expect, test } from "bun:test";
import { symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { Validator } from "@seriousme/openapi-schema-validator";
import { call } from "../support/http/call.ts";
import {
  ApiDocument,
  exampleBody,
  examplesOf,
  type Operation,
  requiredExamples,
  sendExample,
} from "../support/http/openapi.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { FULL_SUITE } from "../support/runner/tier.ts";

const MODULES = resolve(import.meta.dir, "../../node_modules");

const newDirectory = temporaryDirectories();

const [group, cluster] = await Promise.all([
  startHttpGroup({ followers: 1, writeQuorum: 1 }),
  startHttpWorkers({ workers: 3 }),
]);
afterAll(() => Promise.all([group.stop(), cluster.stop()]));

const NODES = {
  node: () => group.leader.url,
  worker: () => cluster.workers[0]!.url,
  controller: () => cluster.controller.url,
};

/** Their examples would change the leader or the members during the other tests. */
const DISRUPTIVE = ["/admin/promote", "/admin/drain", "/members", "/members/{node}"];

describe.each(Object.entries(NODES))("the document of a %s", (_, url) => {
  test("passes a validator, and its operation ids can be function names", async () => {
    const { json, operations } = await ApiDocument.of(url());
    expect(await new Validator().validate(json)).toEqual({ valid: true });
    const ids = operations.map(({ operationId }) => operationId);
    expect([...new Set(ids)].filter((id) => /^\w+$/.test(id))).toEqual(ids);
  });

  test("has examples that fit their schemas", async () => {
    const api = await ApiDocument.of(url());
    const wrong = api.operations.flatMap(({ path, parameters = [], requestBody, responses }) => {
      const bodies = [requestBody, ...Object.values(responses)];
      return [...parameters, ...bodies.flatMap((body) => Object.values(body?.content ?? {}))]
        .flatMap((each) => examplesOf(each).flatMap((one) => api.violations(each.schema, one)))
        .map((violation) => `${path}: ${violation}`);
    });
    expect(wrong).toEqual([]);
  });
});

test.each([...Object.entries(NODES), ["follower", () => group.followers[0]!.url] as const])(
  "a %s responds to each example as documented",
  async (_, url) => {
    for (const writable of [NODES.node, NODES.worker]) {
      await call("PUT", `${writable()}/kv/greeting`, { value: "hello", ttl: "1h" });
    }
    const api = await ApiDocument.of(url());
    const wrong: string[] = [];
    for (const operation of api.operations.filter(({ path }) => !DISRUPTIVE.includes(path))) {
      const { method, path, tags } = operation;
      const answer = await sendExample(url(), operation);
      const violations = api.violationsOf(operation, answer, tags.includes("keys"));
      wrong.push(...violations.map((violation) => `${method} ${path}: ${violation}`));
    }
    expect(wrong).toEqual([]);
  },
);

test("bytes, absent keys, conditions and every kind of operation are described", async () => {
  const api = await ApiDocument.of(NODES.node());
  const operations = [
    ...[{ put: "b", base64: "/w==", ttl: "1h" }, { get: "b" }, { get: "absent" }, { delete: "d" }],
    ...[{ put: "v", value: null }, { add: "n" }, { renew: "n", ttl: null }],
  ];
  const batch = { if: [{ key: "b", versionNotIn: ["1.1"] }], do: operations };
  const calls: [string, string, number, unknown?, Record<string, string>?][] = [
    ["POST", "/batch", 200, batch],
    ["POST", "/batch", 412, { if: [{ key: "b", exists: false }], do: operations }],
    ["GET", "/kv/b", 200],
    ["GET", "/kv/b", 304, undefined, { "if-none-match": "*" }],
    ["GET", "/kv/b", 412, undefined, { "if-match": '"0.1"' }],
    ["GET", "/kv/absent", 404],
    ["PATCH", "/kv/b", 200, { ttl: "2h" }],
    ["DELETE", "/kv/absent", 200],
    ["GET", "/kv", 200],
    ["GET", "/dump", 200],
  ];
  for (const [method, path, status, body, headers] of calls) {
    const template = path.replace(/^\/kv\/.*/, "/kv/{key}");
    const operation = api.operations.find((one) => one.method === method && one.path === template)!;
    const schema = operation.requestBody?.content["application/json"]?.schema ?? {};
    const answer = await call(method, NODES.node() + path, body, headers);
    const wrong = [...api.violations(schema, body), ...api.violationsOf(operation, answer, true)];
    expect([method, path, answer.status, wrong]).toEqual([method, path, status, []]);
  }
});

/** Returns the generated client's call that sends the operation's example. */
function callOf(operation: Operation): string {
  const params = (["path", "query"] as const)
    .map((place) => [place, requiredExamples(operation, place)] as const)
    .filter(([, examples]) => Object.keys(examples).length > 0);
  const init = { params: Object.fromEntries(params), body: exampleBody(operation) };
  return `client.${operation.method}("${operation.path}", ${JSON.stringify(init)})`;
}

async function run(cwd: string, ...command: string[]): Promise<string> {
  const child = Bun.spawn([process.execPath, ...command], { cwd, stdout: "pipe", stderr: "pipe" });
  const output = (await Promise.all([child.stdout.text(), child.stderr.text()])).join("");
  expect([await child.exited, output]).toEqual([0, output]);
  return output;
}

test.if(FULL_SUITE)(
  "generated clients compile with every example, and those for keys succeed",
  async () => {
    const { default: generate, astToString } = await import("openapi-typescript");
    const folder = newDirectory();
    symlinkSync(MODULES, join(folder, "node_modules"));
    for (const [name, url] of Object.entries(NODES)) {
      const { json, operations } = await ApiDocument.of(url());
      writeFileSync(join(folder, `${name}-api.ts`), astToString(await generate(json as never)));
      writeFileSync(
        join(folder, `${name}.ts`),
        `import createClient from "openapi-fetch";
        import type { paths } from "./${name}-api";
        export const client = createClient<paths>({ baseUrl: "${url()}" });
        export const examples = {
          ${operations.map((one) => `${one.operationId}: () => ${callOf(one)}`).join(",\n")}
        };`,
      );
    }
    writeFileSync(
      join(folder, "main.ts"),
      `import "./controller";
      import * as node from "./node";
      import * as worker from "./worker";
      const order = { params: { path: { key: "{shop}/order/7" } } };
      await node.client.DELETE("/kv/{key}", order);
      await worker.client.DELETE("/kv/{key}", order);
      for (const { examples } of [node, worker]) {
        await examples.putkvByKey();
        await examples.patchkvByKey();
        const read = (await examples.getkvByKey()).data;
        const batch = (await examples.postBatch()).data;
        const settled = (await examples.postSettle()).data;
        const ttl: string | undefined = read?.ttl;
        console.log(read?.value, ttl !== undefined, batch?.results[1]?.key, settled?.outcome);
      }`,
    );
    const compilerOptions = {
      strict: true,
      noEmit: true,
      skipLibCheck: true,
      target: "es2022",
      module: "preserve",
      types: [],
    };
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
    await run(folder, join(MODULES, "@typescript/native/bin/tsc"));
    expect(await run(folder, "main.ts")).toBe("hello true {shop}/order/7 void\n".repeat(2));
  },
);
