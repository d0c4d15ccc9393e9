/** Behavior shared by all routes on all kinds of node: health checks and HTTP caching. */
import { afterAll, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { sendRaw, statusOf } from "../support/http/raw-http.ts";
import { untilReady } from "../support/http/until-answer.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";

const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
const cluster = await startHttpWorkers({ workers: 2, failsFast: true });
// A controller is ready only after one heartbeat timeout.
await untilReady(cluster.controller.url);
for (const { url } of [group.leader, cluster.workers[0]!]) {
  expect((await call("PUT", `${url}/kv/k`, { value: 1 })).status).toBe(200);
}
afterAll(() => Promise.all([group.stop(), cluster.stop()]));

const NODES = {
  leader: () => group.leader,
  follower: () => group.followers[0]!,
  worker: () => cluster.workers[0]!,
  controller: () => cluster.controller,
};

/** Returns a concrete path that matches the route. */
const pathOf = (route: string) => route.replace("/via/*", "/via/w1/kv/k").replace("*", "k");

/** Returns each method and path once. */
function routesOf(node: { routes: readonly { method: string; path: string }[] }) {
  const asked = node.routes.map(({ method, path }) => [method, pathOf(path)] as const);
  return [...new Map(asked.map((each) => [each.join(" "), each])).values()];
}

describe.each(Object.keys(NODES) as (keyof typeof NODES)[])("at a %s", (kind) => {
  test("no GET response may be served from a cache without revalidation", async () => {
    const { url } = NODES[kind]();
    const paths = routesOf(NODES[kind]()).flatMap(([method, path]) =>
      method === "GET" ? [path, `${path}${path.includes("?") ? "&" : "?"}none=such`] : [],
    );
    expect(paths.length).toBeGreaterThan(20);
    paths.push("/no/such/route", "/kv/absent", "/kv/k?level=linearizable", "/get/absent");
    for (const path of paths) {
      const { headers } = await call("GET", url + path, undefined, { accept: "text/html" });
      const { headers: plain } = await call("GET", url + path);
      const said = [headers.get("cache-control"), plain.get("cache-control")];
      expect({ path, said }).toEqual({ path, said: [expect.any(String), expect.any(String)] });
      for (const each of said) expect(each).toMatch(/^no-(store|cache)$/);
    }
  });

  test("HEAD behaves like GET, and OPTIONS returns 200 with the allowed methods", async () => {
    const { url } = NODES[kind]();
    for (const [method, path] of routesOf(NODES[kind]())) {
      const options = await call("OPTIONS", url + path);
      const allow = options.headers.get("allow")?.split(", ") ?? [];
      expect({ path, status: options.status }).toEqual({ path, status: 200 });
      expect(allow).toContain(method);
      expect(allow).toContain("OPTIONS");
      if (method !== "GET") continue;
      const [head, get] = [await call("HEAD", url + path), await call("GET", url + path)];
      expect({ path, status: head.status }).toEqual({ path, status: get.status });
      expect(head.text).toBe("");
    }
  });

  test.each([
    ["HAProxy", "OPTIONS / HTTP/1.0\r\n"],
    ["HAProxy with a path", "OPTIONS /ready HTTP/1.0\r\n"],
    ["nginx", "GET /ready HTTP/1.0\r\nHost: 10.0.0.7\r\nUser-Agent:\r\nConnection: close\r\n"],
    ["Varnish", "GET /health HTTP/1.1\r\nHost: 10.0.0.7:5000\r\nConnection: close\r\n"],
    ["AWS", "GET /health HTTP/1.1\r\nHost: [::1]:80\r\nUser-Agent: \r\nConnection: close\r\n"],
    ["Kubernetes", "HEAD /ready HTTP/1.1\r\nHost: 10.0.0.7:5000\r\nConnection: close\r\n"],
  ])("the health check of %s succeeds", async (_whose, head) => {
    const port = Number(new URL(NODES[kind]().url).port);
    expect(statusOf(await sendRaw(port, `${head}\r\n`))).toBe(200);
  });
});

test("a cache can revalidate on the leader and on other nodes", async () => {
  for (const { url } of [group.leader, group.followers[0]!, cluster.workers[1]!]) {
    for (const level of ["local", "linearizable"]) {
      const path = `${url}/kv/k?level=${level}`;
      const tag = (await call("GET", path)).headers.get("etag") as string;
      for (const known of [tag, `W/${tag}`, `"0.1", ${tag}`, "*"]) {
        const again = await call("GET", path, undefined, { "if-none-match": known });
        expect([again.status, again.headers.get("cache-control")]).toEqual([304, "no-cache"]);
        expect(again.headers.get("etag")).toBe(tag);
      }
    }
  }
});

test("a page asset is always revalidated, and resent only if it changed", async () => {
  for (const path of ["/ui/page.js", "/ui/page.css", "/swagger/scalar.js"]) {
    const first = await call("GET", group.leader.url + path);
    expect(first.headers.get("cache-control")).toBe("no-cache");
    const known = { "if-none-match": `W/${first.headers.get("etag")}` };
    expect((await call("GET", group.leader.url + path, undefined, known)).status).toBe(304);
    const stale = { "if-none-match": '"x"' };
    expect((await call("GET", group.leader.url + path, undefined, stale)).status).toBe(200);
  }
});
