/** `/swagger` is complete and works offline. */
import { afterAll, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { expectDescribed, type Operation } from "../support/http/described-routes.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";

const group = await startHttpGroup({ followers: 0, writeQuorum: 0 });
const url = group.leader.url;
afterAll(() => group.stop());

describe("the OpenAPI document", () => {
  test("lists every route with a summary, responses, examples and errors", async () => {
    await expectDescribed(url, group.leader.routes);
  });

  test("starts with writing and reading a key, and ends with the routes for nodes", async () => {
    const { body } = await call("GET", `${url}/swagger/json`);
    const all = Object.values<Record<string, Operation>>(body.paths).flatMap(Object.values);
    expect([all[0].summary, all[1].summary]).toEqual(["Write a value", "Read a value"]);
    const forNodes = all.filter((one) => one["x-kvnode-role"] === "node");
    expect(new Set(forNodes.flatMap(({ tags }) => tags))).toEqual(new Set([body.tags.at(-1).name]));
  });

  test("references only schemas that it defines", async () => {
    const { text, body } = await call("GET", `${url}/swagger/json`);
    const named = [...text.matchAll(/#\/components\/schemas\/(\w+)/g)].map((match) => match[1]);
    expect(new Set(named)).toEqual(new Set(["Error"]));
    expect(body.components.schemas.Error.properties.error.enum).toContain("quorum_timeout");
  });

  test("lists the error codes of reads and writes", async () => {
    const { body } = await call("GET", `${url}/swagger/json`);
    const ofKey = body.paths["/kv/{key}"] as Record<string, Operation>;
    const refused = [
      "not_enough_replicas",
      "recovering",
      "overloaded",
      "storage_failed",
      "stopping",
    ];
    const late = ["quorum_timeout", "leader_changed", "forward_lost"];
    for (const method of ["get", "put", "delete"]) {
      const codesOf = (status: string) => ofKey[method]?.responses[status]?.description?.split("`");
      expect(codesOf("503")).toContainValues(refused);
      expect(codesOf("504")).toContainValues(late);
    }
  });

  test("has example requests that work unchanged", async () => {
    const { body } = await call("GET", `${url}/swagger/json`);
    const paths = body.paths as Record<string, Record<string, Operation>>;
    for (const [path, operations] of Object.entries(paths)) {
      for (const [method, { requestBody, parameters = [] }] of Object.entries(operations)) {
        const example = requestBody?.content["application/json"]?.examples?.example?.value;
        // These fail on a leader without followers: a quorum of 3, manual entries, a new member.
        const needsFollowers = ["/config", "/admin/set_quorum", "/replicate", "/members"].includes(
          path,
        );
        if (example === undefined || needsFollowers) continue;
        const filled = path.replace(/\{(\w+)\}/g, (_, name) => {
          return String(parameters.find((parameter) => parameter.name === name)?.example);
        });
        const answer = await call(method.toUpperCase(), url + filled, example);
        expect([method, path, answer.status]).toEqual([method, path, 200]);
      }
    }
  });
});

describe("the page", () => {
  test("references no other host, and loads its script from the node", async () => {
    const { status, text } = await call("GET", `${url}/swagger`);
    expect(status).toBe(200);
    expect(text.match(/https?:\/\/[^\s"'<)]+/g)).toBeNull();
    expect(text.match(/["'(]\/\/[^\s"'<)]+/g)).toBeNull();
    const scripts = [...text.matchAll(/<script[^>]*\bsrc="([^"]*)"/g)].map((match) => match[1]);
    expect(scripts).toEqual(["/swagger/scalar.js"]);
    const script = await call("GET", `${url}/swagger/scalar.js`);
    expect(script.headers.get("content-type")).toStartWith("text/javascript");
    expect(script.text.length).toBeGreaterThan(100_000);
  });

  test("has a content security policy that blocks other hosts", async () => {
    const { headers } = await call("GET", `${url}/swagger`);
    const policy = headers.get("content-security-policy") ?? "";
    expect(policy).toStartWith("default-src 'self'");
    expect(policy).not.toContain("connect-src");
    expect(policy).not.toMatch(/https?:|\*/);
  });

  test("shows the node's own document, and offers to load no other", async () => {
    const { text } = await call("GET", `${url}/swagger`);
    expect(text).toContain('spec-url="/swagger/json"');
    expect(text).toContain('show-header="false"');
  });
});
