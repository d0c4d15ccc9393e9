/** The lab's commands, each in a copy of the project without node_modules, with only Bun. */
import { describe, expect, test } from "bun:test";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { call } from "../support/http/call.ts";
import { freePorts } from "../support/processes/free-port.ts";
import type { KvnodeProcess } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { onlyBun } from "../support/runner/only-bun.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const ROOT = join(import.meta.dir, "../..");
/** Users rarely have exactly the pinned version. */
const OLDER_BUN = "1.3.0";
const HANG_GUARD_MS = 30 * 60_000;

const newDirectory = temporaryDirectories();

async function outputOf(run: KvnodeProcess): Promise<string> {
  const { code, stdout, stderr } = await run.finished;
  expect(code, stderr + stdout).toBe(0);
  return stdout;
}

/**
 * Without Node, Bun links `node` to itself in a fixed folder. The older Bun never renews that link,
 * which an earlier run of this file leaves pointing into a deleted directory.
 */
function removeBrokenLinks(executable: string): void {
  const [, commit] = Bun.spawnSync([executable, "--revision"]).stdout.toString().trim().split("+");
  for (const name of ["node", "bun"]) {
    const link = `/tmp/bun-node-${commit}/${name}`;
    if (!existsSync(link)) rmSync(link, { force: true });
  }
}

async function installOlderBun(): Promise<string> {
  const folder = newDirectory();
  writeFileSync(join(folder, "package.json"), "{}");
  await outputOf(onlyBun(newDirectory())(folder, "add", `bun@${OLDER_BUN}`));
  const executable = join(folder, "node_modules/.bin/bun");
  removeBrokenLinks(executable);
  return executable;
}

/** Copies the working tree, except for the files that git ignores. */
function freshClone(): string {
  const clone = newDirectory();
  const list = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const files = Bun.spawnSync(list, { cwd: ROOT }).stdout.toString().split("\0").slice(0, -1);
  for (const file of files.filter((each) => existsSync(join(ROOT, each)))) {
    cpSync(join(ROOT, file), join(clone, file));
  }
  return clone;
}

const bun = onlyBun(newDirectory(), await installOlderBun());

describe.if(has("git"))(`in a fresh clone with only Bun ${OLDER_BUN}`, () => {
  test(
    "bun test passes, and includes the lab's integration test",
    async () => {
      const clone = freshClone();
      expect(await outputOf(bun(clone, "test"))).toContain("bun run test:all");
      const report = readFileSync(join(clone, "dist/reports/quick.xml"), "utf8");
      expect(report).toContain("test/smoke/lab.test.ts");
    },
    HANG_GUARD_MS,
  );

  test(
    "bun run build writes the executable, which bun start runs",
    async () => {
      const clone = freshClone();
      expect(await outputOf(bun(clone, "run", "build"))).toContain("dist/kvnode");
      expect(readdirSync(clone)).not.toContain("bun.lock");
      const [port] = freePorts(8);
      const cluster = bun(clone, "start", "--port", `${port}`);
      await cluster.untilPrinted("Ctrl-C stops", 60_000);
      const written = await call("PUT", `http://127.0.0.1:${port}/kv/a`, { value: 1 });
      expect((await cluster.stop()).stderr).toContain("all nodes are stopped");
      expect(written.status).toBe(200);
    },
    HANG_GUARD_MS,
  );

  test(
    "bun run bench writes its plot",
    async () => {
      const clone = freshClone();
      const short = ["--max-delay", "5ms", "--writes", "100", "--repeats", "1"];
      await outputOf(bun(clone, "run", "bench", ...short));
      expect(readdirSync(join(clone, "bench/out/quorum"))).toContain("latency.png");
    },
    HANG_GUARD_MS,
  );
});
