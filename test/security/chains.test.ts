/** Certificate chains made with openssl. Each either works or gets an accurate error message. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { silentLogger as logger } from "#base/logging/log.ts";
import { connectTo } from "#base/net/dial.ts";
import { Certificates } from "#server/security/certificates.ts";
import { SecureDialer } from "#server/security/secure-dialer.ts";
import { ClientTransport } from "#tools/cli/nodes/transport.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const directory = temporaryDirectories()();
const CA = "basicConstraints=critical,CA:true";
const NODE = "subjectAltName=IP:127.0.0.1";
/** Name, issuer, extensions and days of validity. */
const CERTIFICATES = [
  ["root", "root", CA],
  ["other", "other", CA],
  ["self", "self", NODE],
  ["team", "root", `${CA},pathlen:0`],
  ["node", "team", NODE],
  ["old", "root", CA, 0],
  ["ofOld", "old", NODE],
  ["leaf", "root", "basicConstraints=CA:false"],
  ["ofLeaf", "leaf", NODE],
  ["sub", "team", CA],
  ["ofSub", "sub", NODE],
  ["odd", "root", `${NODE}\n1.2.3.4=critical,ASN1:NULL`],
] as const;

function openssl(line: string): void {
  const { success, stderr } = Bun.spawnSync(["openssl", ...line.split(" ")], { cwd: directory });
  if (!success) throw new Error(stderr.toString());
}

const read = (file: string) => readFileSync(join(directory, file), "utf8");
const pem = (names: string) => names.replace(/\w+ ?/g, (name) => read(`${name.trim()}.pem`));

describe.if(has("openssl"))("certificate chains", () => {
  const nodes = new Nodes(new Credentials(temporaryDirectories()()));
  afterAll(() => nodes[Symbol.asyncDispose]());

  beforeAll(() => {
    for (const [name, issuer, extensions, days = 1] of CERTIFICATES) {
      writeFileSync(join(directory, "extensions"), extensions);
      const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`;
      openssl(`req -new ${key} -subj /CN=${name} -out request`);
      const signer =
        issuer === name
          ? `-signkey ${name}.key`
          : `-CA ${issuer}.pem -CAkey ${issuer}.key -CAcreateserial`;
      openssl(`x509 -req -in request ${signer} -days ${days} -extfile extensions -out ${name}.pem`);
    }
  });

  test.each([
    ["node", "team", "connected"],
    ["node team", "root", "connected"],
    ["node root team", "root", "connected"],
    ["self", "self", "connected"],
    ["node", "root", "append the intermediate CA certificates"],
    ["node team root", "other", "add the root certificate"],
    ["self", "root", "is self-signed"],
    ["ofOld old", "root", "or a CA certificate in its chain has"],
    ["ofLeaf leaf", "root", "its issuer may not sign"],
    ["ofSub sub team", "root", "invalid chain"],
    ["odd", "root", "invalid chain"],
  ])("the chain '%s' with the CA '%s': %s", async (chain, authority, expected) => {
    const tls = { cert: pem(chain), key: read(`${chain.split(" ")[0]}.key`) };
    using server = Bun.serve({ hostname: "127.0.0.1", port: 0, tls, fetch: () => new Response() });
    const [url, ca, signal] = [server.url.origin, pem(authority), AbortSignal.timeout(10_000)];
    const material = () => ({ authority: ca });
    const dialer = new SecureDialer({ material, requiresTls: true, secrets: undefined, logger });
    const asNode = dialer.open(url, (options) => connectTo(url, signal, options), signal);
    const attempts = [
      asNode.then((socket) => socket.destroy()),
      new ClientTransport({ tls: { ca } }).send(url, { signal }),
    ];
    const outcomes = attempts.map((attempt) => attempt.then(() => "connected", String));
    for (const outcome of await Promise.all(outcomes)) expect(outcome).toContain(expected);
  });

  test("a chain in reverse order is reported as such", () => {
    const TLS_CERT = join(directory, "reversed.pem");
    writeFileSync(TLS_CERT, pem("team node"));
    const paths = { TLS_CERT, TLS_KEY: join(directory, "node.key") };
    expect(() => new Certificates(paths, logger)).toThrow("is in the wrong order");
  });

  test("an intermediate CA is enough for links, client certificates and commands", async () => {
    const [cert = "", key = "", ca = ""] = ["node.pem", "node.key", "team.pem"].map((file) =>
      join(directory, file),
    );
    const env = { TLS_CERT: cert, TLS_KEY: key, TLS_CA: ca, TLS_CLIENT_CA: ca };
    const follower = nodes.start({ ...env, ROLE: "follower" });
    const leader = nodes.start({ ...env, FOLLOWERS: follower.url });
    await leader.untilPrinted("leader.leads");
    const flags = ["--node", leader.url, "--ca", ca, "--cert", cert, "--key", key];
    expect(await runKvnode(["put", "a", "1", ...flags])).toMatchObject({ code: 0 });
  });
});
