/** Which browser requests are accepted from other sites, and which from kvnode's own page. */
import { afterAll, describe, expect, test } from "bun:test";
import { call } from "../support/http/call.ts";
import { sendRaw, statusOf } from "../support/http/raw-http.ts";
import { startHttpGroup } from "../support/in-process/http-group.ts";
import { startHttpWorkers } from "../support/in-process/http-workers.ts";

const group = await startHttpGroup({ followers: 1, writeQuorum: 1 });
const cluster = await startHttpWorkers({ workers: 2, partitions: 1, replicas: 1, writeQuorum: 1 });
afterAll(() => Promise.all([group.stop(), cluster.stop()]));

/** Sends a request that needs no preflight: no JSON content type and no custom header. */
async function write(headers: Record<string, string>): Promise<Response> {
  const body = JSON.stringify({ key: "from-a-page", value: 1 });
  const all = { "content-type": "text/plain", ...headers };
  return fetch(`${group.leader.url}/set`, { method: "POST", headers: all, body });
}

describe("a POST from a browser", () => {
  test.each([
    [{ origin: "https://example.org" }],
    [{ origin: "null" }],
    [{ origin: "http://localhost:1" }],
    [{ "sec-fetch-site": "cross-site" }],
    [{ "sec-fetch-site": "same-site", origin: "http://127.0.0.1:1" }],
    [{ "sec-fetch-site": "cross-site", "x-kvnode-page": "1" }],
  ])("is rejected and changes nothing if it is cross-site: %p", async (headers) => {
    const answer = await write(headers as Record<string, string>);
    expect(answer.status).toBe(403);
    expect(await answer.json()).toMatchObject({ error: "foreign_page", outcome: "refused" });
    const { status } = await call("GET", `${group.leader.url}/kv/from-a-page`);
    expect(status).toBe(404);
  });

  test("is accepted from this node's own page, or without an origin", async () => {
    const { origin } = new URL(group.leader.url);
    const sameSite = { origin, "sec-fetch-site": "same-origin" };
    const defaultPort = { origin: "http://lab.example", host: "lab.example:80" };
    for (const headers of [{ origin }, sameSite, defaultPort, {}] as Record<string, string>[]) {
      expect((await write(headers)).status).toBe(200);
    }
  });
});

describe("behind a reverse proxy that rewrites Host", () => {
  const page = { origin: "http://lab.example:8080" };
  test.each(["lab.example", "127.0.0.1:5000", "upstream"])("to %s", async (host) => {
    const promote = (headers: Record<string, string>) =>
      call("POST", `${group.leader.url}/admin/promote`, '{"force":false}', { host, ...headers });
    const own = await promote({ ...page, "x-kvnode-page": "1" });
    expect([own.status, own.body.role]).toEqual([200, "leader"]);
    const unmarked = await promote(page);
    expect(unmarked.status).toBe(403);
    expect(unmarked.body.message).toContain(`Host header is "${host}"`);
    expect(unmarked.body.message).toContain("proxy_set_header Host $http_host;");
  });
});

test("a CORS preflight is never approved", async () => {
  const headers = {
    origin: "https://example.org",
    "access-control-request-method": "PUT",
    "access-control-request-headers": "x-kvnode-page,content-type",
  };
  for (const { url } of [group.leader, cluster.workers[0]!, cluster.controller]) {
    for (const path of ["/kv/a", "/config", "/admin/promote", "/admin/drain", "/via/w1/kv/a"]) {
      const answer = await call("OPTIONS", url + path, undefined, headers);
      const granted = [...answer.headers.keys()].filter((name) => name.startsWith("access-"));
      expect({ path, granted }).toEqual({ path, granted: [] });
    }
  }
});

test("a method that needs a preflight is rejected if it is marked as cross-site", async () => {
  const { url } = group.leader;
  const foreign = { "sec-fetch-site": "same-site", origin: "http://127.0.0.1:1" };
  for (const [method, path, body] of [
    ["PUT", "/kv/by-another-site", '{"value":1}'],
    ["DELETE", "/kv/by-another-site", undefined],
    ["PATCH", "/config", '{"writeQuorum":0}'],
  ] as const) {
    expect((await call(method, url + path, body, foreign)).body.error).toBe("foreign_page");
  }
  // For example, a user's own page behind a proxy. The preflight would have stopped any other.
  const own = { origin: "http://lab.example" };
  expect((await call("PUT", `${url}/kv/by-its-own`, '{"value":1}', own)).status).toBe(200);
});

describe("a link", () => {
  const upgrade = (port: number, header: string) =>
    sendRaw(
      port,
      "GET /peer HTTP/1.1\r\nHost: node\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n" +
        `Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n${header}\r\n`,
      { hangUpAfterMs: 200 },
    );

  test("can be opened by nodes, which send no origin, but not by pages", async () => {
    const ports = [group.leader, group.followers[0]!, cluster.workers[0]!].map(({ port }) => port);
    const opened = await Promise.all(ports.map((port) => upgrade(port, "")));
    expect(opened.map(statusOf)).toEqual([101, 101, 101]);
    ports.push(Number(new URL(cluster.controller.url).port));
    // The last origin is another site's name that resolves to this node (DNS rebinding).
    const origins = ["https://example.org", "null", "http://localhost:1", "http://node"];
    const asked = ports.flatMap((port) =>
      origins.map((each) => upgrade(port, `Origin: ${each}\r\n`)),
    );
    for (const raw of await Promise.all(asked)) {
      expect(statusOf(raw)).toBe(403);
      expect(raw).toContain('"error":"foreign_page"');
    }
  });
});
