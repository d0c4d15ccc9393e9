/** Runs the documented deployment, upgrade and recovery procedures against real nodes. */
import { afterEach, describe, expect, test } from "bun:test";
import { appendFileSync, rmSync, writeFileSync } from "node:fs";
import { canMount, mountSmallDisk } from "../../support/faults/small-disk.ts";
import { call } from "../../support/http/call.ts";
import { untilStatus } from "../../support/http/until-answer.ts";
import { untilReplicated } from "../../support/http/until-replicated.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { commandsUnder, Machines } from "./machines.ts";

const newDirectory = temporaryDirectories();
const THREE = ["db1:5000", "db2:5000", "db3:5000"];

let machines: Machines | undefined;
afterEach(async () => {
  await machines?.end();
});

/** Installs and starts three machines as docs/operate/deploy.md describes. */
async function threeMachines(): Promise<Machines> {
  const started = new Machines(newDirectory(), THREE);
  machines = started;
  const [, install = []] = commandsUnder("Three machines");
  started.omitPassword();
  for (const name of started.names) await started.run(install, name);
  await allReady(started);
  return started;
}

async function allReady(group: Machines): Promise<void> {
  const ready = async () => {
    const answers = await Promise.all(
      group.names.map((name) => fetch(`${group.urlOf(name)}/ready`)),
    );
    return answers.every(({ ok }) => ok);
  };
  await waitUntil(ready, { what: "all machines to be ready", timeoutMs: 30_000 });
}

function allReplicated(group: Machines): Promise<void> {
  return untilReplicated(group.names.map((name) => ({ url: group.urlOf(name) })));
}

/** Writes the key, retrying until it succeeds. */
async function put(group: Machines, name: string, key: string): Promise<void> {
  await untilStatus(200, "PUT", `${group.urlOf(name)}/kv/${key}`, { value: key });
}

async function expectKeys(group: Machines, name: string, keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    expect((await call("GET", `${group.urlOf(name)}/kv/${key}`)).body.value).toBe(key);
  }
}

/** Machines run one line at a time, so this repeats the body of a final `for host in` loop. */
function unrolled(lines: readonly string[]): string[] {
  const start = lines.findIndex((line) => line.startsWith("for host in "));
  const hosts = lines[start]?.match(/db\d/g) ?? [];
  const body = lines.slice(start + 1, -1).map((line) => line.trim().replace(" || break", ""));
  const steps = hosts.flatMap((host) => body.map((line) => line.replaceAll("$host", host)));
  return [...lines.slice(0, start), ...steps];
}

describe("the documented three-machine deployment", () => {
  test("accepts writes at every node and survives the loss of any one machine", async () => {
    const group = await threeMachines();
    for (const name of group.names) {
      await put(group, name, `before-${name}`);
      await group.lose(name);
      const other = group.names.find((each) => each !== name) ?? "";
      await put(group, other, `without-${name}`);
      await expectKeys(group, other, [`before-${name}`, `without-${name}`]);
      await group.run([`ssh ${name} sudo systemctl start kvnode`]);
      await allReady(group);
    }
  });

  test("supports a rolling upgrade", async () => {
    const group = await threeMachines();
    const [lines = []] = commandsUnder("Rolling upgrade");
    const keys: string[] = [];
    for (const line of unrolled(lines)) {
      keys.push(`step-${keys.length}`);
      await put(group, "db1", keys.at(-1) ?? "");
      await group.run([line]);
    }
    await allReplicated(group);
    await expectKeys(group, "db1", keys);
  });

  test("replaces a machine that lost its disk, even the first member", async () => {
    const group = await threeMachines();
    await put(group, "db1", "kept");
    await group.lose("db1");
    await put(group, "db2", "after");
    const [lines = []] = commandsUnder("A lost machine");
    const output = await group.run(lines);
    expect(output).toContain("unreachable");
    await allReplicated(group);
    await expectKeys(group, "db1", ["kept", "after"]);
  });

  test("restores a controller from a copy of its directory", async () => {
    const workers = ["db1:5000", "db2:5000", "db3:5000"];
    const group = new Machines(newDirectory(), ["ctl:8000", ...workers]);
    machines = group;
    group.omitPassword();
    const [, install = []] = commandsUnder("Three machines");
    const [before = [], after = []] = commandsUnder("A lost controller");
    for (const name of group.names) {
      await group.run(install.slice(0, -1), name);
      const role =
        name === "ctl"
          ? ["ROLE=controller", "ADDRESS=http://ctl:8000", `WORKERS=${workers.join(",")}`]
          : ["CONTROLLER=ctl:8000"];
      writeFileSync(group.pathOf(name, "etc/kvnode.env"), `${role.join("\n")}\n`);
      await group.run(install.slice(-1), name);
    }
    await put(group, "db1", "kept");
    // A copy is outdated at once if the controller is still placing the first replicas.
    await group.run(["kvnode check --wait 30s --node ctl:8000"]);
    await group.run(before);
    await put(group, "db2", "meanwhile");
    await group.lose("ctl");
    rmSync(group.pathOf("ctl", "var/lib/kvnode/data"), { recursive: true });
    await put(group, "db3", "without");
    await group.run(after);
    await expectKeys(group, "db3", ["kept", "meanwhile", "without"]);
  });
});

test.if(canMount())(
  "the documented procedure for a full disk identifies the node, which then recovers",
  async () => {
    const group = await threeMachines();
    const small = mountSmallDisk(64 * 1024);
    if (typeof small === "string") throw new Error(small);
    try {
      await group.run(["ssh db2 sudo systemctl stop kvnode"]);
      rmSync(group.pathOf("db2", "var/lib/kvnode"), { recursive: true });
      await Bun.$`ln -s ${small.path} ${group.pathOf("db2", "var/lib/kvnode")}`.quiet();
      await group.run(["ssh db2 sudo systemctl start kvnode"]);
      await allReady(group);
      const filling = `${small.path}/filling`;
      const block = Buffer.alloc(1024 * 1024);
      try {
        for (;;) appendFileSync(filling, block);
      } catch {
        // The disk is now full.
      }
      const [lines = []] = commandsUnder("A full disk");
      const isVacuum = (line: string) => line.includes("journalctl");
      const noticed = async () => {
        await put(group, "db1", "meanwhile");
        return (await group.run(lines.slice(0, 1))).includes("db2");
      };
      await waitUntil(noticed, { what: "the full disk to be reported", timeoutMs: 30_000 });
      await group.run(lines.slice(1).filter((line) => line.includes("df ")));
      // The documented command would delete the host's systemd journal, so it is not run.
      expect(lines.some(isVacuum)).toBe(true);
      rmSync(filling);
      await group.run(lines.slice(-1));
      await allReplicated(group);
      await expectKeys(group, "db2", ["meanwhile"]);
    } finally {
      await group.end();
      small.unmount();
    }
  },
);
