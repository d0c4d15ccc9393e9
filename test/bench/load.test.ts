/** Checks the load driver against servers with known behavior and response times. */
import { describe, expect, onTestFinished, test } from "bun:test";
import type { Socket } from "bun";
import { NO_FAILURES } from "../../bench/load/protocol.ts";
import { toRequest } from "../../bench/load/request.ts";
import { runClosedLoop } from "../../bench/load/routed-loop.ts";
import { countStatus, summarize } from "../../bench/load/statistics.ts";
import { freePort } from "../support/processes/free-port.ts";

const hostname = "127.0.0.1";

function serve(answer: (path: string, request: Request) => Response | Promise<Response>): number {
  const fetch = (request: Request) => answer(new URL(request.url).pathname, request);
  const server = Bun.serve({ hostname, port: 0, fetch });
  onTestFinished(() => void server.stop(true));
  return server.port ?? 0;
}

function listen(data: (socket: Socket<undefined>, chunk: Buffer) => void): number {
  const listener = Bun.listen<undefined>({ hostname, port: 0, socket: { data } });
  onTestFinished(() => void listener.stop(true));
  return listener.port;
}

const get = (index: number) => toRequest({ method: "GET", path: `/${index}`, host: hostname });

type Options = Parameters<typeof runClosedLoop>[0];

function load(port: number, options: Partial<Options> & Pick<Options, "clients" | "requests">) {
  return runClosedLoop({ hostname, port, request: get, ...options });
}

/** Responds after `waitMs`, with the time that it actually waited as the body. */
async function answerAfter(waitMs: number): Promise<Response> {
  const startedAt = performance.now();
  await new Promise((resolve) => setTimeout(resolve, waitMs));
  return new Response(String(performance.now() - startedAt));
}

const WAITS_MS = [2, 5, 9, 20, 40];

describe("the closed loop", () => {
  test("measures the latency of each request to a server with known delays", async () => {
    const port = serve((path) => answerAfter(WAITS_MS[Number(path.slice(1)) % 5] ?? 0));
    const startedAt = performance.now();
    const record = await load(port, { clients: 4, requests: 100, keepBodies: true });

    const elapsedMs = performance.now() - startedAt;

    expect(countStatus(record, 200)).toBe(100);
    const serverMs = record.bodies.map(Number);
    const overheadMs = serverMs.map((ms, row) => (record.latencyMs[row] ?? 0) - ms);
    // A latency is never shorter than the server's own time. Each client has one request in flight,
    // so their sum cannot exceed the elapsed time, even on a busy machine.
    expect(Math.min(...overheadMs)).toBeGreaterThan(0);
    expect(record.latencyMs.reduce((sum, ms) => sum + ms, 0)).toBeLessThan(4 * elapsedMs);

    const driver = summarize(record.latencyMs);
    const server = summarize(serverMs);
    for (const quantile of ["p50", "p90", "p95", "mean"] as const) {
      expect(driver[quantile]).toBeGreaterThan(server[quantile]);
    }
    for (const [place, waitMs] of WAITS_MS.entries()) {
      const ofThisWait = record.latencyMs.filter((_, row) => row % 5 === place);
      // A timer can fire up to a millisecond early because of rounding.
      expect(Math.min(...ofThisWait)).toBeGreaterThan(waitMs - 1);
    }
  });

  test("keeps exactly one request per client in flight", async () => {
    let inFlight = 0;
    let most = 0;
    const port = serve(async () => {
      inFlight += 1;
      most = Math.max(most, inFlight);
      const response = await answerAfter(3);
      inFlight -= 1;
      return response;
    });
    const perClient = new Map<number, number>();
    const record = await load(port, {
      clients: 7,
      requests: 70,
      request: (index, client) => {
        perClient.set(client, (perClient.get(client) ?? 0) + 1);
        return get(index);
      },
    });
    expect(record.requests).toBe(70);
    expect(most).toBe(7);
    expect([...perClient.keys()].sort()).toEqual([0, 1, 2, 3, 4, 5, 6]);
  });

  test("receives responses that span several reads", async () => {
    const large = "x".repeat(3_000_000);
    const port = serve(() => new Response(large));
    const record = await load(port, { clients: 2, requests: 4, keepBodies: true });
    expect(record.bodies.map((body) => body.length)).toEqual([3e6, 3e6, 3e6, 3e6]);
  });

  test("sends requests that span several writes", async () => {
    const port = serve(async (_, request) => new Response(String((await request.text()).length)));
    const json = JSON.stringify("x".repeat(9_000_000));
    const record = await load(port, {
      clients: 2,
      requests: 4,
      request: () => toRequest({ method: "PUT", path: "/", host: hostname, json }),
      keepBodies: true,
    });
    expect(record.bodies).toEqual(Array(4).fill(String(json.length)));
  });

  test("stops when aborted and keeps the rows so far", async () => {
    const stop = new AbortController();
    const port = serve((path) => {
      if (path === "/30") stop.abort();
      return answerAfter(1);
    });
    const record = await load(port, { clients: 3, requests: 100_000, signal: stop.signal });
    expect(record.requests).toBeGreaterThan(30);
    expect(record.requests).toBeLessThan(40);
    expect(countStatus(record, 200)).toBe(record.requests);
  });
});

describe("a server that fails", () => {
  test("counts a lost connection as one failure and reconnects", async () => {
    let answers = 0;
    const port = listen((socket) => {
      answers += 1;
      if (answers % 5 === 0) socket.end();
      else socket.write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
    });
    const record = await load(port, { clients: 3, requests: 100 });
    expect(record.failures).toEqual({ ...NO_FAILURES, lost: 20 });
    expect(countStatus(record, 200)).toBe(80);
    expect(countStatus(record, 0)).toBe(20);
  });

  test("reconnects without a failure after `Connection: close`", async () => {
    const port = listen((socket) => {
      socket.end("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok");
    });
    const record = await load(port, { clients: 2, requests: 20 });
    expect(countStatus(record, 200)).toBe(20);
  });

  test("times out only the slow request", async () => {
    const timeoutMs = 300;
    const port = serve((path) => answerAfter(path === "/7" ? 10_000 : 1));
    const record = await load(port, { clients: 2, requests: 20, timeoutMs });
    expect(record.failures).toEqual({ ...NO_FAILURES, timeout: 1 });
    expect(record.status[7]).toBe(0);
    expect(record.latencyMs[7]).toBeGreaterThanOrEqual(timeoutMs);
    expect(countStatus(record, 200)).toBe(19);
  });

  test("fails every request and ends if no server is listening", async () => {
    const record = await load(freePort(), { clients: 3, requests: 9 });
    expect(record.failures).toEqual({ ...NO_FAILURES, connect: 9 });
  });

  test("counts an invalid response as lost", async () => {
    const port = listen((socket) => socket.write("this is no HTTP\r\n\r\n"));
    const record = await load(port, { clients: 2, requests: 6 });
    expect(record.failures.lost).toBe(6);
  });
});

describe("a load on a node that is not the leader", () => {
  const refused = (leader: unknown, error = "not_leader") =>
    Response.json({ error, leader }, { status: 403 });
  const urlOf = (port: number) => `http://${hostname}:${port}`;

  test("switches to the leader that the node names", async () => {
    const leader = serve((path) => new Response(path));
    let redirected = 0;
    const port = serve(() => {
      redirected += 1;
      return refused(urlOf(leader));
    });
    const record = await load(port, { clients: 3, requests: 60, keepBodies: true });
    expect(countStatus(record, 200)).toBe(60);
    expect([...record.bodies].sort()).toEqual(
      Array.from({ length: 60 }, (_, index) => `/${index}`).sort(),
    );
    // Each client is redirected at most once.
    expect(redirected).toBeGreaterThan(0);
    expect(redirected).toBeLessThanOrEqual(3);
  });

  test("is rejected if following is disabled or the leader is unknown", async () => {
    const leader = serve(() => new Response("ok"));
    const common = { clients: 2, requests: 10 };
    const bodies = [refused(null), refused("nowhere"), refused(urlOf(leader), "unsafe")];
    for (const answer of bodies) {
      const port = serve(() => answer.clone() as Response);
      expect(countStatus(await load(port, common), 403)).toBe(10);
    }
    const port = serve(() => refused(urlOf(leader)));
    const record = await load(port, { ...common, followLeader: false });
    expect(countStatus(record, 403)).toBe(10);
  });

  test("ends if two nodes name each other as the leader", async () => {
    let started = 0;
    const ports: number[] = [1, 0].map((other) =>
      serve(() => {
        started += 1;
        return refused(urlOf(ports[other]!));
      }),
    );
    const record = await load(ports[0]!, { clients: 1, requests: 1 });
    expect(countStatus(record, 403)).toBe(1);
    expect(started).toBe(6);
  });

  test("returns to the original node when the leader is gone", async () => {
    const first = Bun.serve({ hostname, port: 0, fetch: () => new Response("old") });
    const second = serve(() => new Response("new"));
    let leader = first.url.origin;
    const port = serve(() => refused(leader));
    let completed = 0;
    const record = await load(port, {
      clients: 1,
      requests: 200,
      keepBodies: true,
      request: (index) => {
        if (index === 50) {
          leader = urlOf(second);
          first.stop(true);
        }
        completed = index;
        return get(index);
      },
    });
    expect(completed).toBe(199);
    const failed = record.failures.lost + record.failures.connect;
    expect(failed).toBeGreaterThan(0);
    expect(failed).toBeLessThan(5);
    expect(record.bodies.filter((body) => body === "old")).toHaveLength(50);
    expect(record.bodies.filter((body) => body === "new")).toHaveLength(150 - failed);
  });
});
