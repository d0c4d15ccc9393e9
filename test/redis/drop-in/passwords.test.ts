/** Passwords in arguments must not stay visible to the other users of the machine. */

import { expect, test } from "bun:test";
import { join } from "node:path";
import { freePort } from "../../support/processes/free-port.ts";
import { startKvnode } from "../../support/processes/kvnode-process.ts";
import { KVNODE_IN_SHELL } from "../../support/processes/shell.ts";
import { has, hasLinux } from "../../support/runner/needs.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { ask, OK } from "../wire.ts";
import { commandLineOf, PASSWORD, useServers } from "./servers.ts";

const directory = temporaryDirectories();
const { start, started } = useServers(directory);
const hasProc = hasLinux("/proc");

test.if(hasProc)("passwords leave the command line, and are in no crash report", async () => {
  const line =
    `--REQUIREPASS é${PASSWORD} --save '' '--masterauth ${PASSWORD}' --hz 10 ` +
    `--user app on '>${PASSWORD}' '~*' +@all --tls-client-key-file-pass --${PASSWORD}`;
  const program = `sh -c 'ulimit -c 0; exec "$@"' sh ${KVNODE_IN_SHELL} redis-server`;
  const node = await start(line, { env: { BUN_ENABLE_CRASH_REPORTING: "0" } }, program);
  expect(commandLineOf(node.pid)).not.toContain(PASSWORD);
  expect(commandLineOf(node.pid)).toContain("* --hz 10 --user *");
  const logins = [`AUTH \xc3\xa9${PASSWORD}`, `AUTH app ${PASSWORD}`];
  expect(await ask(node.port, ...logins)).toEqual([OK, OK]);
  const { stderr } = await node.stop("SIGILL");
  expect(stderr).toContain("--hz");
  expect(stderr).not.toContain(PASSWORD);
});

test.if(hasProc && has("node"))(
  "passwords leave the command line of the npm launcher",
  async () => {
    const program = `node ${join(import.meta.dir, "../../../scripts/launch.mjs")} redis-server`;
    const launcher = await start(`--requirepass ${PASSWORD} --save ''`, {}, program);
    const [, info = ""] = await ask(launcher.port, `AUTH ${PASSWORD}`, "INFO server");
    expect(commandLineOf(launcher.pid)).not.toContain(PASSWORD);
    expect(commandLineOf(Number(/process_id:(\d+)/.exec(info)?.[1]))).not.toContain(PASSWORD);
  },
);

test.if(hasProc)("a password in a URL leaves the command line of kvnode serve", async () => {
  const flags = `--role controller --host 127.0.0.1 --port ${freePort()} --controller-store`;
  const url = `http://root:${PASSWORD}@127.0.0.1:${freePort()}`;
  const node = startKvnode(["serve", ...flags.split(" "), url], { cwd: directory() });
  started.push(node);
  await node.until(() => node.stdout() !== "");
  expect(commandLineOf(node.pid)).toEndWith(`${flags} ${"*".repeat(url.length)} `);
});
