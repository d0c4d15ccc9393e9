/** Which machines and host names a node without credentials serves. */
import { describe, expect, test } from "bun:test";
import { silentLogger as logger } from "#base/logging/log.ts";
import { systemClock as clock } from "#base/scheduling/system-clock.ts";
import { readSettings } from "#server/config/read-settings.ts";
import { createHostCheck } from "#server/http/access/host-names.ts";
import { createScreen } from "#server/http/access/screen.ts";
import { Survey } from "#server/http/overview/survey.ts";
import { AuthFailures } from "#server/security/auth-failures.ts";
import { PROOF_HEADER } from "#server/security/peer-proof.ts";
import { PeerSessions } from "#server/security/peer-sessions.ts";
import { interfaceAddresses } from "#server/security/protected-mode.ts";
import { refuseRemotePeers } from "#server/serving/remote-peers.ts";

type Texts = Record<string, string>;

/** Reserved for documentation, so no machine has it. */
const ELSEWHERE = "203.0.113.7";
const CERTIFICATES = { TLS_CERT: "a", TLS_KEY: "b" };
const CREDENTIALS: Texts[] = [
  { REQUIREPASS: "plum" },
  { TOKENS_FILE: "tokens" },
  { ...CERTIFICATES, TLS_CLIENT_CA: "c" },
];

const settingsOf = (env: Texts) => readSettings({ env }).settings;

function requestOf(call: string, headers: Texts): Request {
  const [method = "", path] = call.split(" ");
  return new Request(`http://${headers.host ?? "localhost"}${path}`, { method, headers });
}

/** Returns a function that gives the status of a refusal, or 200. */
function screenOf(env: Texts, from = "127.0.0.1", members = (): string[] | undefined => []) {
  const connections = { addressOf: () => from };
  const screen = createScreen(settingsOf(env), { access: undefined, connections, logger, members });
  return (call: string, headers: Texts = {}) => screen?.(requestOf(call, headers))?.status ?? 200;
}

describe("protected mode", () => {
  test.each<Texts>([
    {},
    CERTIFICATES,
    { PEER_SECRET: "0123456789abcdef" },
    { ALLOWED_HOSTS: "*" },
    { ROLE: "controller" },
    { CONTROLLER: "127.0.0.1:8000" },
  ])("with %j refuses another machine on every route", (env) => {
    const ask = screenOf(env, ELSEWHERE);
    for (const call of ["GET /kv/a", "GET /health", "GET /peer", "POST /heartbeat"]) {
      expect(ask(call, { [PROOF_HEADER]: "1 x" }), call).toBe(403);
    }
  });

  test("serves all addresses of its own machine", () => {
    for (const from of ["127.0.0.2", "::1", ...interfaceAddresses()]) {
      expect(screenOf({}, from)("GET /kv/a"), from).toBe(200);
    }
  });

  test.each([{ HOST: "0.0.0.0" }, ...CREDENTIALS])("is off with %j", (env) => {
    expect(screenOf(env, ELSEWHERE)("GET /kv/a")).toBe(200);
  });

  test("of Redis admits only requests that must prove the peer secret", () => {
    const secrets = ["0123456789abcdef"];
    const peers = new PeerSessions({
      secrets,
      clock,
      overTls: false,
      isOwnAddress: async () => true,
    });
    const authFailures = new AuthFailures({ clock, logger, waitingMax: 1 });
    const access = { tokens: undefined, peers, authFailures };
    const connections = { addressOf: () => ELSEWHERE };
    const parts = { access, connections, logger, members: () => [] };
    const screen = createScreen({ ...settingsOf({}), protectedMode: "redis" }, parts);
    const passes = (call: string, headers = {}) => !screen?.(requestOf(call, headers));
    const proof = { [PROOF_HEADER]: "1 x" };
    expect([passes("GET /peer"), passes("GET /kv/a", proof)]).toEqual([true, true]);
    expect(passes("GET /kv/peer")).toBe(false);
    expect(passes("GET /kv/a", { ...proof, authorization: "Bearer any" })).toBe(false);
  });

  test.each<Texts>([
    { FOLLOWERS: `127.0.0.1:1,${ELSEWHERE}:1` },
    { ROLE: "follower", MEMBERS: `${ELSEWHERE}:1` },
    { CONTROLLER: `${ELSEWHERE}:1` },
    { ROLE: "controller", WORKERS: `${ELSEWHERE}:1` },
  ])("refuses to start with %j", async (env) => {
    await expect(refuseRemotePeers(settingsOf(env))).rejects.toThrow(
      /203.0.113.7:1 is on another machine.*REQUIREPASS.*HOST=/,
    );
    await refuseRemotePeers(settingsOf({ ...env, HOST: "0.0.0.0" }));
  });

  test("starts with peers at its own machine's addresses", async () => {
    const own = interfaceAddresses().filter((ip) => !ip.includes(":"));
    const FOLLOWERS = [...own, "localhost", "[::ffff:127.0.0.1]"].map((ip) => `${ip}:1`).join();
    await expect(refuseRemotePeers(settingsOf({ FOLLOWERS }))).resolves.toBeUndefined();
  });
});

describe("host names", () => {
  const env = {
    ADDRESS: "own.example:5000",
    FOLLOWERS: "follower.example:5000",
    ALLOWED_HOSTS: "KV.example, https://proxy.example:8443/, *.apps.example",
  };

  test("are served if they are local, configured or members' names", () => {
    const ask = screenOf(env, "127.0.0.1", () => ["http://member.example:5000"]);
    const hosts = `10.0.0.7:5000 [::1]:5000 leader a.localhost db.local host.docker.internal
      kvnode.default.svc kvnode.default.svc.cluster.local. own.example follower.example:1
      member.example kv.example Proxy.Example:80 a.b.apps.example`.split(/\s+/);
    expect(hosts.filter((host) => ask("GET /dump", { host }) !== 200)).toEqual([]);
    expect(ask("GET /dump")).toBe(200);
  });

  test("are refused otherwise, also after a similar one was served", () => {
    const ask = screenOf(env);
    const hosts = `site.example kv.example.site.example localhost.site.example 10.0.0.7.example
      site.notlocal apps.example myapps.example site.example.`.split(/\s+/);
    for (const host of hosts) {
      expect(ask("GET /dump", { host: "kv.example" })).toBe(200);
      expect(ask("GET /dump", { host }), host).toBe(403);
    }
  });

  test("do not matter for probes, or for peers that send no Origin", () => {
    const ask = screenOf({});
    const host = "site.example";
    for (const call of ["GET /health", "GET /ready?a", "GET /peer", "POST /heartbeat"]) {
      expect(ask(call, { host }), call).toBe(200);
    }
    for (const call of ["GET /peer", "POST /heartbeat", "GET /kv/health", "GET /watch"]) {
      expect(ask(call, { host, origin: `http://${host}` }), call).toBe(403);
    }
  });

  test("that may be a member's get a passing error while the node starts", () => {
    const ask = screenOf({}, "127.0.0.1", () => undefined);
    expect(ask("GET /dump", { host: "member.example" })).toBe(503);
  });

  test.each([{ ALLOWED_HOSTS: "*" }, ...CREDENTIALS])("are not checked with %j", (env) => {
    expect(screenOf(env)("GET /dump", { host: "site.example" })).toBe(200);
  });

  test.each(["a b!", "a.*.example", "me:plum@kv.example"])("can't be %s", (ALLOWED_HOSTS) => {
    expect(() => settingsOf({ ALLOWED_HOSTS })).toThrow("expected host names");
  });
});

test("a worker's overview says that the controller refuses its host name", async () => {
  const check = createHostCheck(settingsOf({}).security, () => []);
  // No foreign name resolves to this machine, so the request gets one on its arrival.
  const renamed = new Request("http://ctl.example/status", { headers: { host: "ctl.example" } });
  const fetch = () => check?.(renamed) ?? Response.json({});
  await using server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const controller = { id: "controller", address: server.url.origin };
  const { headline, nodes } = await new Survey().cluster(renamed, { controller });
  expect(headline.sentence).toMatch(/ctl\.example.*ALLOWED_HOSTS/);
  expect(nodes).toMatchObject([{ role: "controller", state: "up" }]);
});
