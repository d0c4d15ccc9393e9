/** Runs the procedures of docs/operate/members.md. test/deploy covers the StatefulSet. */
import { afterEach, expect, test } from "bun:test";
import type { MemberList } from "#core/contracts/api/members.ts";
import { call } from "../../support/http/call.ts";
import { untilReady } from "../../support/http/until-answer.ts";
import { FAST_ROOT, temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { httpWrite, Writer } from "../../upgrade/writer.ts";
import { commandsUnder, Machines } from "./machines.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
const THREE = ["db1", "db2", "db3"];

let machines: Machines;
let writer: Writer | undefined;
afterEach(async () => {
  try {
    await writer?.stop();
  } finally {
    await machines.end();
  }
});

/** Deploys three machines, leaves the others empty, and starts to write at `db2`. */
async function deploy(...spare: string[]): Promise<Writer> {
  const addresses = [...THREE, ...spare].map((name) => `${name}:5000`);
  machines = new Machines(newDirectory(), addresses);
  machines.omitPassword();
  await runOn(THREE, commandsUnder("Three machines")[1]);
  await allReady(THREE);
  writer = new Writer(httpWrite(() => machines.urlOf("db2")));
  await writer.more(50);
  return writer;
}

async function runOn(names: readonly string[], lines: readonly string[] = []): Promise<void> {
  for (const name of names) await machines.run(lines, name);
  for (const name of names) {
    await waitUntil(() => fetch(`${machines.urlOf(name)}/health`), { what: `${name} to listen` });
  }
}

/** The guide takes the `install` commands from the deployment, and gives only those that follow. */
async function setUp(names: readonly string[], lines: readonly string[] = []): Promise<void> {
  const [, deployment = []] = commandsUnder("Three machines");
  await runOn(names, [...deployment.filter((line) => line.startsWith("sudo install ")), ...lines]);
}

const allReady = (names: readonly string[]) =>
  untilReady(...names.map((name) => machines.urlOf(name)));

async function membership() {
  const list: MemberList = (await call("GET", `${machines.urlOf("db2")}/members`)).body;
  const readOnly = list.members.filter(({ role }) => role === "read-only").map(({ name }) => name);
  return { names: list.members.map(({ name }) => name), readOnly, quorum: list.writeQuorum };
}

/** Stops the writes, restarts every machine with its edited settings, and checks its data. */
async function expectDataAfterRestart(writes: Writer, names: readonly string[]): Promise<void> {
  await writes.stop();
  const before = await membership();
  for (const name of names) await machines.lose(name);
  await runOn(names, ["sudo systemctl start kvnode"]);
  await allReady(names);
  expect(await membership()).toEqual(before);
  await writes.verify(names.map((name) => machines.urlOf(name)));
}

test("the documented procedures grow a group to five machines and shrink it again", async () => {
  const writes = await deploy("db4", "db5");
  const [start, add = [], update] = commandsUnder("Grow to five machines");
  await setUp(["db4", "db5"], start);
  expect(await machines.run(add)).toContain("db5");
  await runOn(THREE, update);
  expect(await membership()).toEqual({ names: [...THREE, "db4", "db5"], readOnly: [], quorum: 2 });

  const [remove = [], restore] = commandsUnder("Shrink to three machines");
  await machines.run(remove);
  await runOn(THREE, restore);
  expect(await membership()).toEqual({ names: THREE, readOnly: [], quorum: 1 });
  await expectDataAfterRestart(writes, THREE);
});

test("the documented procedure replaces a dead machine by one with another name", async () => {
  const writes = await deploy("db4");
  await writes.excuse(async () => {
    await machines.lose("db1");
    await writes.more(10);
  });
  const [start, replace = [], update] = commandsUnder("Replace a dead machine");
  await setUp(["db4"], start);
  await machines.run(replace.slice(0, -1), "db2");
  await writes.pause(() => machines.run(replace.slice(-1), "db2"));
  await runOn(["db2", "db3"], update);
  expect((await membership()).names).toEqual(["db2", "db3", "db4"]);
  await machines.run(["ssh db1 sudo systemctl start kvnode"]);
  const says = async () => (await call("GET", `${machines.urlOf("db1")}/ready`)).text;
  await waitUntil(async () => (await says()).includes("was removed"), { what: "db1 to know" });
  await expectDataAfterRestart(writes, ["db2", "db3", "db4"]);
});

test("the documented procedure adds a replica that serves reads without the others", async () => {
  const writes = await deploy("far1");
  const [start, add = []] = commandsUnder("Add a replica in a second site");
  await setUp(["far1"], start);
  await machines.run(add.slice(0, 1));
  await writes.stop();
  await machines.run(add.slice(1));
  expect(await membership()).toEqual({ names: [...THREE, "far1"], readOnly: ["far1"], quorum: 1 });
  const greeting = async () => (await call("GET", `${machines.urlOf("far1")}/kv/greeting`)).body;
  await waitUntil(async () => (await greeting()).value, { what: "the write to reach far1" });
  for (const name of THREE) await machines.lose(name);
  expect((await greeting()).value).toBe("hello");
  await writes.verify([machines.urlOf("far1")]);
});
