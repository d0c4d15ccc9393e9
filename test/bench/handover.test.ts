/** One round of `bench:handover`, which fails if a client stops writing. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { handover } from "../../bench/handover/handover.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { hasReference } from "../support/processes/references.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const directory = temporaryDirectories();
const hasPhp = () => has("Predis", succeeds("php", "-r", "require 'Predis/autoload.php';"));

test.if(hasReference() && hasPhp())(
  "every cluster client resumes after each kind of handover",
  async () => {
    const out = directory();
    const command = [process.execPath, "bench/main.ts", "handover"];
    const env = process.env as Record<string, string>;
    const { code, stderr } = await runKvnode(["--quick", "--out", out], { command, env });
    expect(code, stderr).toBe(0);
    const rows = (await Bun.file(join(out, "pauses.csv")).text()).trim().split("\n").slice(1);
    expect(rows).toHaveLength(3 * (handover.read([])?.clients.length ?? 0));
  },
);
