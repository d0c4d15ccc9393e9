/** Tests the client against real nodes with TLS and tokens, on each installed runtime. */
import { afterAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "#tools/client/connect.ts";
import { errorOf } from "../support/checks/client-error.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const directory = temporaryDirectories()();
const credentials = new Credentials(directory);
const stack = new AsyncDisposableStack();
const nodes = stack.use(new Nodes(credentials));
const token = credentials.tokens.app;
const tls = { ca: credentials.authority.cert };
const CLIENT = join(directory, "client.mjs");
const WORKS = /^1,1,true$/;

const { env } = credentials;
const plain = nodes.start({ WRITE_QUORUM: "0" });
const mutual = nodes.start({ ...env, WRITE_QUORUM: "0", TLS_CLIENT_CA: credentials.tls.TLS_CA });
const controller = nodes.start({ ...env, ROLE: "controller", DATA_DIR: join(directory, "data") });
// Without FAILOVER_TIMEOUT, a follower redirects to its leader instead of forwarding.
const follower = nodes.start({ ...env, ROLE: "follower" });
const leader = nodes.start({ ...env, FOLLOWERS: follower.url, WRITE_QUORUM: "1" });
await nodes.ready(leader, follower, plain);
for (const node of [mutual, controller]) await node.untilPrinted("node.started");
const at = {
  leader: leader.url,
  follower: follower.url,
  plain: plain.url,
  mutual: mutual.url,
  controller: controller.url,
};
const entrypoints = [join(import.meta.dir, "../../src/tools/client/connect.ts")];
const { outputs } = await Bun.build({ entrypoints, target: "browser" });
writeFileSync(CLIENT, await outputs[0]!.text());
afterAll(() => stack.disposeAsync());

/** Starts a server with a certificate or response that no real node would have. */
function serve(pair: Bun.TLSOptions | undefined, fetch = (_: Request) => new Response()): string {
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, ...(pair && { tls: pair }), fetch });
  return stack.use(server).url.origin;
}

function cases(): Record<string, [nodes: string, options: object, says: RegExp]> {
  const old = credentials.issue({ notAfter: new Date(Date.now() - 60_000) });
  const expired = serve(old);
  const misnamed = serve(credentials.issue({ hosts: ["db1"] }));
  const good = { token, tls };
  const own = { ...tls, ...credentials.issue() };
  const failed = (words: string) => new RegExp(`^tls_failed refused: .*${words}`);
  return {
    "finds the leader": [at.follower, good, WORKS],
    "no scheme": [new URL(at.leader).host, good, WORKS],
    "one bad node": [`${expired},${at.leader.replace("https", "http")},${at.leader}`, good, WORKS],
    "client certificate": [at.mutual, { token, tls: own }, WORKS],
    "no client certificate": [at.mutual, good, failed("requires a client certificate")],
    "another's key": [
      at.mutual,
      { tls: { ...own, key: credentials.issue().key } },
      /key that matches tls.cert/,
    ],
    "old client certificate": [
      at.mutual,
      { token, tls: { ...tls, ...old }, timeout: "300ms" },
      /^unreachable .*that tls.cert is valid/,
    ],
    "a path": [at.leader, { tls: { ca: "ca.pem" } }, /not its path/],
    "no token": [at.leader, { tls }, /^unauthenticated refused/],
    "wrong token": [at.leader, { tls, token: `${token}x` }, /^unauthenticated refused/],
    "broken token": [at.leader, { tls, token: `${token}\nx` }, /invalid characters/],
    "token in a bad address": [`https://me:${token}@127.0.0.1:x`, good, /not a valid node address/],
    "read token": [at.leader, { tls, token: credentials.tokens.read }, /^forbidden refused/],
    controller: [at.controller, good, /^not_found .*worker/],
    expired: [expired, good, failed("has expired")],
    misnamed: [misnamed, good, failed("another name")],
    "unknown CA": [at.leader, { token }, failed("unknown CA")],
    "http at TLS": [at.leader.replace("https", "http"), {}, failed("use https://")],
    "https at plain": [at.plain.replace("http", "https"), good, failed("use http://")],
  };
}

for (const [name, program, ...flags] of [
  ["Bun", process.execPath],
  ["Node", "node"],
  ["Deno", "deno", "run", "--allow-all", "--no-config"],
] as const) {
  test.if(has(program))(`on ${name} it connects, or says why not`, async () => {
    const all = cases();
    await using child = Bun.spawn(
      [program, ...flags, join(import.meta.dir, "secured-program.mjs")],
      {
        env: {
          PATH: process.env.PATH,
          DENO_NO_UPDATE_CHECK: "1",
          CLIENT,
          CASES: JSON.stringify(all),
        },
      },
    );
    const { results, shown } = await child.stdout.json();
    const wrong = Object.entries(all).filter(([what, [, , says]]) => !says.test(results[what]));
    expect(wrong.map(([what]) => `${what}: ${results[what]}`)).toEqual([]);
    expect(shown).not.toContain(token);
    expect(shown).not.toContain("PRIVATE KEY");
    expect(await child.exited).toBe(0);
  });
}

test("an HTTPS token is not sent to a plain HTTP leader or redirect", async () => {
  const received: unknown[] = [];
  const leader = serve(undefined, ({ headers }) => {
    received.push(headers.get("authorization"));
    return new Response();
  });
  const refusal = { error: "not_leader", outcome: "refused", leader };
  const naming = serve(credentials.issue(), () => Response.json(refusal, { status: 403 }));
  await connect([naming, at.leader], { token, tls }).put("app/a", 1);
  expect(received).toEqual([]);
  const redirecting = serve(credentials.issue(), () => Response.redirect(leader, 307));
  await errorOf(connect(redirecting, { token, tls }).get("app/a"));
  expect(received).toEqual([null]);
});

test("a revoked token ends a watch", async () => {
  const kv = connect(at.leader, { tls, token: credentials.tokens.write });
  const watch = kv.watch({ prefix: "quiet/" });
  expect((await watch.next()).value?.type).toBe("caught-up");
  credentials.admit(["app", "read"]);
  expect((await errorOf(watch.next())).code).toBe("unauthenticated");
});
