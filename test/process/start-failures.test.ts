/** A temporary startup failure exits with a code that makes systemd try again. */
import { afterAll, expect, test } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { canMount, mountSmallDisk } from "../support/faults/small-disk.ts";
import { Credentials } from "../support/processes/credentials.ts";
import { freePort } from "../support/processes/free-port.ts";
import { Nodes } from "../support/processes/nodes.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const credentials = new Credentials(makeDirectory());
const nodes = new Nodes(credentials);
const disk = mountSmallDisk(4_096);

afterAll(async () => {
  await nodes[Symbol.asyncDispose]();
  if (typeof disk !== "string") disk.unmount();
});

test("the systemd unit gives up only after exit code 2", () => {
  const unit = readFileSync(join(import.meta.dir, "../../deploy/systemd/kvnode.service"), "utf8");
  expect(unit.match(/^(Restart|RestartPrevent\w+|StartLimit\w+)=.*/gm)).toEqual([
    "StartLimitIntervalSec=0",
    "Restart=always",
    "RestartPreventExitStatus=2",
  ]);
});

test.if(canMount())("a full disk is temporary in every role", async () => {
  if (typeof disk === "string") return;
  const filler = join(disk.path, "filler");
  expect(() => writeFileSync(filler, Buffer.alloc(5 << 20))).toThrow("ENOSPC");
  const roles = ["leader", "worker", "controller"].map((ROLE) => ({
    ROLE,
    DATA_DIR: join(disk.path, ROLE),
    ...(ROLE === "worker" && { CONTROLLER: `127.0.0.1:${freePort()}` }),
  }));
  for (const end of await Promise.all(roles.map((env) => nodes.start(env).finished))) {
    expect(end).toMatchObject({ code: 75, stderr: expect.stringContaining("full") });
  }
  rmSync(filler);
  await nodes.start({ DATA_DIR: join(disk.path, "leader") }).untilPrinted("node.started");
});

test("a certificate that is not yet valid is temporary, but a misspelled path is not", async () => {
  credentials.renew({ notBefore: new Date(Date.now() + 3_600_000) });
  const starts = [credentials.tls, { ...credentials.tls, TLS_CERT: join(makeDirectory(), "no") }];
  const ends = await Promise.all(starts.map((env) => nodes.start(env).finished));
  expect(ends.map(({ code }) => code)).toEqual([75, 2]);
});
