/**
 * Cuts the power under real file systems. ROUNDS sets the length of each test, and TEST_SEED its
 * plan. See docs/develop/tests.md for what a cut models.
 */
import { describe, expect, test } from "bun:test";
import { has } from "../../support/runner/needs.ts";
import { SEED } from "../../support/runner/seed.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { hasDrives } from "./drives.ts";
import { MOMENTS, play, type Scenario } from "./installation.ts";
import { MODES } from "./servers.ts";

const ROUNDS = Number(process.env.ROUNDS ?? MOMENTS.length);
if (!Number.isInteger(ROUNDS) || ROUNDS < 1) throw new Error("Set ROUNDS to a positive integer.");
const KEYS = Number(process.env.KEYS ?? 0);
/** A low memory limit brings on many checkpoints, but has no room for many keys. */
const CHURN = KEYS > 0 ? { churnedKeys: KEYS } : { churnedKeys: 4_000, maxMemory: "192MiB" };
const TIMEOUT_MS = (ROUNDS + 2) * 60_000;

const newDirectory = temporaryDirectories();
const hasModel = has("redis-server");

/** Each test has a plan of its own, which does not depend on the tests that run beside it. */
function run(name: string, scenario: Scenario, rounds = ROUNDS): Promise<string> {
  const seed = Bun.hash.crc32(`${SEED} ${name}`);
  return play(scenario, { seed, rounds, directory: newDirectory() });
}

function prove(name: string, scenario: Scenario): void {
  const body = async () => void process.stderr.write(`${name}: ${await run(name, scenario)}\n`);
  test.if(hasModel && hasDrives(scenario.fileSystem))(name, body, TIMEOUT_MS);
}

describe("a power cut leaves a prefix with all promised transactions", () => {
  for (const fileSystem of ["ext4", "xfs", "btrfs"] as const) {
    for (const [name, mode] of Object.entries(MODES)) {
      prove(`${fileSystem}, ${name}`, { fileSystem, mode });
      prove(`${fileSystem}, ${name}, block files`, { fileSystem, mode, ...CHURN });
      // A node can keep room for itself only on a file system that overwrites in place.
      if (fileSystem === "btrfs") continue;
      prove(`${fileSystem}, ${name}, nearly full`, { fileSystem, mode, freeBytes: 48 * 2 ** 20 });
    }
  }
});

describe.if(hasModel && hasDrives("ext4"))("the control fails", () => {
  const expectLoss = (scenario: Omit<Scenario, "fileSystem">) =>
    expect(run("control", { ...scenario, fileSystem: "ext4" }, 5)).rejects.toThrow(
      /The promised transaction \d+ is lost/,
    );

  test("if the drive gets no flushes", async () => {
    const mode = MODES["appendfsync always"];
    await expectLoss({ mode, moments: ["writes"], mountOptions: "nobarrier" });
  });

  test("if every reply counts as a promise under deferred syncs", async () => {
    const mode = { ...MODES["appendfsync everysec"], defersSyncs: false };
    await expectLoss({ mode, moments: ["writes"] });
  });
});
