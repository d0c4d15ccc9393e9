/** The TLS directives of `kvnode redis-server`, on real processes. */
import { expect, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import { Credentials } from "../../support/processes/credentials.ts";
import { freePort } from "../../support/processes/free-port.ts";
import { hasLinux } from "../../support/runner/needs.ts";
import { redisNodes } from "../nodes.ts";
import { ask, Wire } from "../wire.ts";
import { PONG, useServers } from "./servers.ts";

const { nodes, directory } = redisNodes();
const { start } = useServers(directory);

test("tls-port asks for a certificate beside a plain port, and renews its own", async () => {
  const { credentials } = nodes;
  const { TLS_CERT, TLS_KEY, TLS_CA } = credentials.tls;
  const tlsPort = freePort();
  const files =
    `--tls-cert-file ${TLS_CERT} --tls-key-file ${TLS_KEY} ` + `--tls-ca-cert-file ${TLS_CA}`;
  const hosts = hasLinux("127.0.0.2") ? ["127.0.0.2", "127.0.0.1"] : ["127.0.0.1"];
  const bind = `--bind ${hosts.join(" ")} -::1`;
  const node = await start(`--tls-port ${tlsPort} ${files} ${bind} --tls-protocols TLSv1.3`);
  const ping = async (options: object) => {
    using wire = new Wire(tlsPort, { ca: credentials.authority.cert, ...options });
    return await wire.ask("PING");
  };
  const own = credentials.issue();
  expect(await ask(node.port, "PING")).toEqual([PONG]);
  const replies = [await ping(own), await ping({}), await ping({ ...own, maxVersion: "TLSv1.2" })];
  expect(replies).toEqual([PONG, "", ""]);
  expect(
    node
      .stdout()
      .match(/(?<=Ready to accept connections )\w+/g)
      ?.join(),
  ).toBe("tcp,tls");
  credentials.renew({ hosts: ["renewed.test"] });
  await node.untilPrinted("certificate.renewed");
  for (const host of hosts) {
    expect(await ping({ ...own, host, servername: "renewed.test" })).toBe(PONG);
  }
});

/** Returns a function that pings over TLS, and returns the cipher, or false if it is refused. */
async function startWithTls({ tls, authority }: Credentials, line: string) {
  const files = `--tls-cert-file ${tls.TLS_CERT} --tls-key-file ${tls.TLS_KEY}`;
  const { port } = await start(`--save '' --port 0 --tls-port $PORT ${files} ${line}`);
  return async (options: ConnectionOptions) => {
    using wire = new Wire(port, { ca: authority.cert, ...options });
    return (await wire.ask("PING")) === PONG && (wire.socket as TLSSocket).getCipher().name;
  };
}

test("an optional certificate must be from the CA file or the CA directory", async () => {
  const create = () => new Credentials(directory());
  const [own, listed, foreign, hashed] = [create(), create(), create(), directory()];
  fs.writeFileSync(join(hashed, "0123abcd.0"), listed.authority.cert);
  fs.writeFileSync(join(hashed, "unhashed.pem"), foreign.authority.cert);
  const authorities = `--tls-ca-cert-file ${own.tls.TLS_CA} --tls-ca-cert-dir ${hashed}`;
  const ping = await startWithTls(own, `--tls-auth-clients optional ${authorities}`);
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    const admits = async (pair: object) => Boolean(await ping({ ...pair, maxVersion }));
    expect({
      none: await admits({}),
      own: await admits(own.issue()),
      listed: await admits(listed.issue()),
      foreign: await admits(foreign.issue()),
      expired: await admits(own.issue({ notAfter: new Date(Date.now() - 60_000) })),
    }).toEqual({ none: true, own: true, listed: true, foreign: false, expired: false });
  }
});

test("clients get only the allowed protocols and ciphers, in the server's order", async () => {
  const ping = await startWithTls(
    new Credentials(directory()),
    "--tls-auth-clients no --tls-protocols TLSv1.2 --tls-ciphers 'CHACHA20:AES256:!CBC' " +
      "--tls-prefer-server-ciphers yes",
  );
  expect(await ping({ ciphers: "AES256:CHACHA20" })).toBe("ECDHE-ECDSA-CHACHA20-POLY1305");
  expect(await ping({ ciphers: "AES128:ECDHE-ECDSA-AES256-SHA" })).toBe(false);
  expect(await ping({ minVersion: "TLSv1.3" })).toBe(false);
});
