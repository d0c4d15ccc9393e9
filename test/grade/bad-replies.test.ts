/** `kvnode grade` against servers that hang, redirect, or send anything but a short JSON reply. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { KVNODE_COMMAND, runKvnode } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { LONG_SUITE } from "../support/runner/tier.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";
import { type Behavior, endless, hang, startServers } from "./bad-servers.ts";
import { checksWith } from "./results.ts";

const newDirectory = temporaryDirectories();

/** For servers with which no amount of waiting changes the result. */
const IMPATIENT = ["--wait", "2s", "--timeout", "2s"];
const MEBIBYTE = Buffer.alloc(2 ** 20, "[");
const MARKUP = '</pre><img src=x onerror="alert(1)"><script>alert(2)</script>';
const CONTROLS = "\x1b[2J\x1b]0;title\x07\r\0\x9b31m\u202e";

async function grade(behavior: Behavior, ...flags: string[]) {
  using servers = startServers(behavior);
  return await runKvnode(["grade", ...servers.flags, ...flags]);
}

function openApiOf(paths: readonly string[], more: object = {}): Response {
  const schema = { properties: { key: { type: "string" }, value: { type: "string" } } };
  const post = { requestBody: { content: { "application/json": { schema } } } };
  const get = { parameters: [{ name: "key", in: "query" }] };
  const described = Object.fromEntries(paths.map((path) => [path, { post, get }]));
  return Response.json({ openapi: "3.1.0", paths: described, ...more });
}

describe.concurrent("nothing is tested if a server", () => {
  const behaviors: [string, Behavior][] = [
    ["never answers", hang],
    ["answers only its first page", ({ path }) => (path === "/" ? new Response("hi") : hang())],
    ["never finishes a reply", () => endless(Buffer.from(" "), 200)],
    ["answers everything with HTML", () => new Response(`<!doctype html>${MARKUP}`)],
    ["confirms everything and stores nothing", () => Response.json({ status: "ok" })],
    [
      "echoes each request",
      async ({ request }) => new Response(request.url + (await request.text())),
    ],
    ["redirects in a circle", ({ request }) => Response.redirect(request.url, 307)],
  ];
  // Each of the last four makes the command try every pair of routes.
  test.each(LONG_SUITE ? behaviors : behaviors.slice(0, 4))("%s", async (_, behavior) => {
    const run = await grade(behavior, "--json", ...IMPATIENT);
    expect(run).toMatchObject({ code: 3, stderr: expect.stringMatching(/--\w+/) });
    expect(JSON.parse(run.stdout)).toMatchObject({ verdict: "untested", checks: [] });
  });
});

describe.concurrent("kvnode grade", () => {
  test("contacts no address that a redirect or an OpenAPI document names", async () => {
    const contacts: string[] = [];
    await using other = serveLocally(({ url }) => Response.json(contacts.push(url)));
    const { host, origin } = other.url;
    const paths = [`//${host}/set`, `@${host}/set`, `/\\${host}/set`, `${origin}/set`];
    let redirects = 0;
    const run = await grade(({ path, isLeader, serve }) => {
      if (path === "/openapi.json") return openApiOf(paths, { servers: [{ url: origin }] });
      if (isLeader && path.startsWith("/kv/")) return serve();
      return Response.redirect(origin + path, [301, 302, 307, 308][redirects++ % 4]);
    }, "--json");
    expect(contacts).toEqual([]);
    expect(redirects).toBeGreaterThan(4);
    expect(checksWith("fail", run)).toEqual([]);
    expect(checksWith("undecided", run)).toContain("delivery");
  });

  test("tries no route that might reset, configure or replicate", async () => {
    const risky = ["/reset", "/clear", "/config", "/admin/set", "/replicate", "/internal/write"];
    const asked = new Set<string>();
    await grade(({ path, serve }) => {
      asked.add(path);
      return path === "/openapi.json" ? openApiOf([...risky, "/records"]) : serve();
    });
    expect(asked).toContain("/records");
    expect(risky.filter((path) => asked.has(path))).toEqual([]);
  });

  test("ignores a malformed OpenAPI document", async () => {
    const loop = { $ref: "#/components/schemas/loop" };
    const post = {
      parameters: 7,
      requestBody: { content: { "application/json": { schema: loop } } },
    };
    const paths = { "/a": null, "/b": { get: { parameters: [null] } }, "/c": { post } };
    const document = { paths, components: { schemas: { loop } } };
    const run = await grade(({ path, serve }) => {
      return path === "/openapi.json" ? Response.json(document) : serve();
    }, "--json");
    expect(checksWith("pass", run)).toContain("writes");
  });

  test("shows markup and control characters as text", async () => {
    const file = join(newDirectory(), "report.html");
    const behavior: Behavior = async ({ request, serve }) => {
      const reply = await serve();
      const isWritten = request.method === "PUT" && reply.ok;
      return isWritten ? new Response(CONTROLS + MARKUP, { status: 500 }) : reply;
    };
    const { code, stdout, stderr } = await grade(behavior, "--report", file, "--wait", "5s");
    const report = readFileSync(file, "utf8");
    expect(code).toBe(1);
    expect(stdout).toContain("<img src=x");
    expect(report).toContain("img src=x");
    expect(report).not.toMatch(/<img|<script>alert/);
    expect((stdout + stderr + report).replaceAll("\n", "")).not.toMatch(/[\p{Cc}\u202e]/u);
  });

  const compressed = Buffer.concat(Array(2048).fill(Bun.gzipSync(MEBIBYTE)));
  test.each<[string, Behavior]>([
    ["an endless reply", () => endless(MEBIBYTE, 1)],
    ["2 GiB of gzip", () => new Response(compressed, { headers: { "content-encoding": "gzip" } })],
  ])("needs little memory for %s", async (_, behavior) => {
    using servers = startServers((exchange) => {
      const isLarge = LONG_SUITE || exchange.path === "/openapi.json";
      return isLarge ? behavior(exchange) : new Response(null, { status: 404 });
    });
    const command = [...KVNODE_COMMAND, "grade", ...servers.flags, "--wait", "2s"];
    // On Linux, the peak of a process starts at its parent's, so the parent must be a small one.
    const measure = `const { exitCode, resourceUsage } = Bun.spawnSync(${JSON.stringify(command)});
      console.log(JSON.stringify([exitCode, resourceUsage.maxRSS]));`;
    // The environment of a parallel run would change when memory is freed.
    const env = { PATH: process.env.PATH };
    await using parent = Bun.spawn([process.execPath, "--eval", measure], { env });
    const [code, peakBytes] = JSON.parse(await new Response(parent.stdout).text());
    expect(code).toBe(3);
    expect(peakBytes).toBeWithin(2 ** 20, 400 * 2 ** 20);
  });

  test.if(LONG_SUITE)("ends if the servers hang halfway", async () => {
    const run = await grade(({ writes, serve }) => (writes < 5 ? serve() : hang()), "--json");
    expect(checksWith("undecided", run)).toEqual(expect.arrayContaining(["convergence", "keys"]));
    expect(checksWith("fail", run).filter((name) => name !== "writes")).toEqual([]);
  });
});
