import { expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { VirtualClock } from "#playground/simulation/virtual-clock.ts";
import { ExpiryWatch } from "#server/security/certificate-expiry.ts";
import { Certificates } from "#server/security/certificates.ts";
import type { KeyPair } from "#tools/cli/certificates/issue.ts";
import { issueSync } from "../../../support/processes/issue-sync.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";

const DAY_MS = 86_400_000;
const newDirectory = temporaryDirectories();

function issue(
  name: string,
  [from, to]: [number, number],
  authority?: KeyPair,
  nowMs = Date.now(),
) {
  const [notBefore, notAfter] = [new Date(nowMs + from * DAY_MS), new Date(nowMs + to * DAY_MS)];
  return issueSync({ name, notBefore, notAfter, ...(authority && { authority }) });
}

function setUp() {
  const directory = newDirectory();
  const warnings: string[] = [];
  const warn = (_: string, fields: Record<string, unknown> = {}) =>
    warnings.push(`${fields.subject} in ${String(fields.file).slice(directory.length + 1)}`);
  function write(name: string, ...texts: string[]): string {
    writeFileSync(join(directory, name), texts.join("\n"));
    return join(directory, name);
  }
  return { write, warnings, logger: { ...recordedLog().logger, warn } };
}

const GOOD = issue("good", [-10, 900]);
const ENDING = issue("ending", [-900, 2]);
const ENDED = issue("ended", [-900, -2]);

test("every certificate of every file is watched, also after a reload", async () => {
  const { write, warnings, logger } = setUp();
  const own = issue("node", [-1, 300], ENDING);
  const paths = {
    TLS_CERT: write("node.pem", own.cert, ENDING.cert),
    TLS_KEY: write("node.key", own.key),
    TLS_CA: write("ca.pem", GOOD.cert),
    TLS_CLIENT_CA: write("clients.pem", GOOD.cert, ENDING.cert),
  };
  using certificates = new Certificates(paths, logger);
  expect(warnings.splice(0)).toEqual(["CN=ending in node.pem", "CN=ending in clients.pem"]);
  certificates.watchEtcd({ caFile: write("etcd-ca.pem", GOOD.cert), certFile: write("etcd.pem") });
  expect(certificates.expiry.list()).toHaveLength(6);

  write("ca.pem", ENDING.cert);
  write("etcd-ca.pem", ENDING.cert);
  write("etcd.pem", issue("controller", [-300, 1], GOOD).cert);
  const expected = ["CN=ending in ca.pem", "CN=ending in etcd-ca.pem", "CN=controller in etcd.pem"];
  await waitUntil(() => expected.every((one) => warnings.includes(one)), { what: "the warnings" });
});

test.each([
  ["an expired CA beside its replacement", [ENDED, GOOD], GOOD, []],
  ["an expired CA that issued the node's certificate", [ENDED, GOOD], ENDED, ["ended"]],
  ["an expired CA alone", [ENDED], GOOD, ["ended"]],
  [
    "an expired CA beside one that is not valid yet",
    [ENDED, issue("next", [1, 9])],
    GOOD,
    ["ended"],
  ],
  ["a CA that other machines may still need", [GOOD, ENDING], GOOD, ["ending"]],
  ["a CA that is listed twice", [ENDING, ENDING], GOOD, ["ending"]],
  ["a short-lived CA in its prime", [issue("brief", [-1, 1])], GOOD, []],
])("the node warns only if it must, with %s", (_, bundle, issuer, expected) => {
  const { write, warnings, logger } = setUp();
  const own = issue("node", [-1, 300], issuer);
  const TLS_CA = write("ca.pem", ...bundle.map(({ cert }) => cert));
  const files = { TLS_CERT: write("node.pem", own.cert), TLS_KEY: write("node.key", own.key) };
  using certificates = new Certificates({ ...files, TLS_CA, TLS_CLIENT_CA: TLS_CA }, logger);
  expect(warnings).toEqual(expected.map((name) => `CN=${name} in ca.pem`));
  expect(certificates.expiry.list()).toHaveLength(1 + new Set(bundle).size);
});

test("a certificate that nears its end while the node runs is reported every hour", async () => {
  const clock = new VirtualClock();
  const log = recordedLog();
  const { cert } = issue("ca", [-900, 15], undefined, clock.timeOfDayMs());
  const file = { path: "ca.pem", certificates: [new X509Certificate(cert)], isTrusted: true };
  new ExpiryWatch(clock, log.logger).set("tls", [file]);
  await clock.advance(DAY_MS - 1_000_000);
  expect(log.events()).toEqual([]);
  await clock.advance(7_200_000);
  expect(log.events()).toEqual(["certificate.expiring", "certificate.expiring"]);
});
