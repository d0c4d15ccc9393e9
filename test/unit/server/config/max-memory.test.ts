import { describe, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { memorySharesOf } from "#base/memory/shares.ts";
import { availableMemory, resolveMemory } from "#server/config/max-memory.ts";
import { readSettings } from "#server/config/read-settings.ts";
import { temporaryDirectories } from "../../../support/runner/temporary-directory.ts";

const MIB = 1024 ** 2;
const newDirectory = temporaryDirectories();

describe("the default of MAX_MEMORY", () => {
  const V1_NONE = "9223372036854771712";

  test.each<[string, string, Record<string, string>, number]>([
    ["physical memory without cgroups", "", {}, 7_000],
    ["physical memory without a limit", "0::/a", { "a/memory.max": "max" }, 7_000],
    ["a container's limit", "0::/", { "memory.max": `${1_000 * MIB}` }, 700],
    ["a throttling limit", "0::/", { "memory.max": "max", "memory.high": `${1_000 * MIB}` }, 700],
    [
      "the lowest limit of nested cgroups",
      "0::/a/b/c",
      {
        "a/memory.max": `${2_000 * MIB}`,
        "a/b/memory.max": `${3_000 * MIB}`,
        "a/b/c/memory.max": "max",
      },
      1_400,
    ],
    [
      "a version 1 limit at the mount point",
      "5:cpu:/\n4:blkio,memory:/docker/1f\n0::/",
      { "memory/memory.limit_in_bytes": `${1_000 * MIB}` },
      700,
    ],
    [
      "physical memory in version 1",
      "4:memory:/",
      { "memory/memory.limit_in_bytes": V1_NONE },
      7_000,
    ],
    ["the minimum in a tiny container", "0::/", { "memory.max": `${100 * MIB}` }, 128],
  ])("follows %s", (_, cgroup, limits, expectedMib) => {
    const root = newDirectory();
    const files = Object.entries(limits).map(([name, text]) => [`sys/fs/cgroup/${name}`, text]);
    for (const [name = "", text] of [["proc/self/cgroup", cgroup], ...files]) {
      mkdirSync(dirname(join(root, name)), { recursive: true });
      writeFileSync(join(root, name), `${text}\n`);
    }
    const { settings } = resolveMemory({}, () => availableMemory(root, 10_000 * MIB));
    expect(settings.maxMemoryBytes).toBe(expectedMib * MIB);
  });
});

test("a low MAX_MEMORY shrinks the buffers that are not set", () => {
  const { settings } = readSettings({ env: { MAX_MEMORY: "256MiB", LINK_QUEUE_BYTES: "8MiB" } });
  expect(settings).toMatchObject({ pendingBytes: 16 * MIB, linkQueueBytes: 8 * MIB });
});

test.each([256, 300, 512, 1_024, 8_192, 65_536])(
  "at %d MiB, the shares add up to at most a quarter of MAX_MEMORY plus SCRIPT_MEMORY",
  (mib) => {
    const { settings } = readSettings({ env: { MAX_MEMORY: `${mib}MiB` } });
    const sum = Object.values(memorySharesOf(settings)).reduce((one, other) => one + other);
    // The share of replies is rounded up to a whole MiB.
    expect(sum).toBeLessThan((mib / 4 + 64 + 1) * MIB);
  },
);

test("a MAX_MEMORY below what the process needs is rejected", () => {
  expect(() => readSettings({ env: { MAX_MEMORY: "64MiB" } })).toThrow(
    /^MAX_MEMORY="64MiB" is not allowed: a node needs at least 128MiB/,
  );
});
