/** `kvnode grade` with several folders, as far as it needs no containers. */
import { describe, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();

/** Answers the greeting, and prints the Compose file as its own configuration. */
const DOCKER = '#!/bin/sh\ncase "$*" in *config) /bin/cat compose.yaml ;; *) echo 2 ;; esac\n';

/** A class of empty folders. */
function classOf(names: readonly string[], { hasDocker = true } = {}) {
  const cwd = newDirectory();
  const PATH = newDirectory();
  if (hasDocker) writeFileSync(join(PATH, "docker"), DOCKER, { mode: 0o755 });
  for (const name of names) mkdirSync(join(cwd, name), { recursive: true });
  return {
    cwd,
    grade: (...args: string[]) => runKvnode(["grade", ...args], { cwd, env: { PATH } }),
    read: (file: string) => readFileSync(join(cwd, "reports", file), "utf8"),
  };
}

function namesIn(json: string): string[] {
  return JSON.parse(json).folders.map(({ folder }: { folder: string }) => folder);
}

describe.concurrent("kvnode grade with several folders", () => {
  test("gives each folder its own page, and keeps every name text", async () => {
    const formulas = ["=1+1", "+1", "-1", "@x"];
    const hostile = ["<img src=x onerror=alert(1)>", 'Ana, "M"', "a\x1b[2J\nb\u202e", "?#%"];
    const clashing = ["index", "Playground", "a/lab", "b/lab", "a lab", "é".repeat(120)];
    const names = [...formulas, ...hostile, ...clashing];
    const { cwd, grade, read } = classOf(names);
    const { code, stdout, stderr } = await grade("--report", "reports", "--", ...names);
    expect(code).toBe(3);
    expect(stdout).toContain(`${names.length} folders: ${names.length} untested.`);
    expect(stderr).toMatch(/2 of 14, about \d+ min left/);

    const links = [...read("index.html").matchAll(/"row"><a href="([^"]+)"/g)];
    const pages = links.map(([, link]) => decodeURIComponent(link!));
    expect(new Set(pages.map((page) => page.toLowerCase())).size).toBe(names.length);
    expect(pages).toEqual(expect.arrayContaining(["index-2.html", "Playground-2.html"]));
    expect(readdirSync(join(cwd, "reports"))).toEqual(expect.arrayContaining(pages));
    const html = ["index.html", ...pages].map(read).join("");
    expect(html).toContain("&lt;img src=x");
    expect(html).not.toContain("<img");

    const csv = read("index.csv");
    expect(csv.trim().split("\n")).toHaveLength(names.length + 1);
    for (const name of formulas) expect(csv).toContain(`\n"'${name}","untested"`);
    expect(csv).not.toMatch(/(^|,)"[=+\-@]/m);
    expect((stdout + stderr + html + csv).replaceAll("\n", "")).not.toMatch(/[\p{Cc}\u202e]/u);
  });

  test.each(["reports", "out/reports", "ana/reports"])(
    "skips plain files, repetitions and its own directory %s",
    async (reports) => {
      const { cwd, grade } = classOf(["ana", "bob"]);
      writeFileSync(join(cwd, "notes.txt"), "");
      writeFileSync(join(cwd, "ana/README"), "");
      symlinkSync("bob", join(cwd, "robert"));
      for (let run = 0; run < 2; run++) {
        const all = readdirSync(cwd).sort();
        const { stdout } = await grade(...all, "./ana/", "--json", "--report", reports);
        expect(namesIn(stdout)).toEqual(["ana", "bob"]);
      }
    },
  );

  test("says once that Docker is missing, and grades nobody", async () => {
    const { grade, read } = classOf(["ana", "bob"], { hasDocker: false });
    const { code, stdout, stderr } = await grade("ana", "bob", "--json", "--report", "reports");
    expect(code).toBe(3);
    expect(stderr.match(/install docker/g)).toHaveLength(1);
    expect(JSON.parse(stdout)).toMatchObject({
      folders: [{ verdict: "not graded" }, { verdict: "not graded" }],
      reason: expect.stringContaining("install docker"),
    });
    expect(read("index.html")).toMatch(/2 not graded.*install docker/);
  });

  test("continues after an internal error in one folder", async () => {
    const { cwd, grade } = classOf(["ana", "bob"]);
    // A real Compose never prints an empty configuration.
    writeFileSync(join(cwd, "ana/compose.yaml"), "");
    writeFileSync(join(cwd, "bob/compose.yaml"), "services: {}");
    const { code, stdout } = await grade("ana", "bob", "--json");
    expect(code).toBe(3);
    expect(JSON.parse(stdout).folders).toMatchObject([
      { verdict: "untested", reason: expect.stringContaining("Internal error") },
      { verdict: "untested", reason: expect.stringContaining("has no services") },
    ]);
  });

  test("keeps a grade, and marks it, if Docker is down or nothing can be tested", async () => {
    const { cwd, grade, read } = classOf(["ana", "bob"]);
    const args = ["ana", "bob", "--json", "--report", "reports"];
    await grade(...args);
    // A real grade would need containers.
    const passed = read("index.json").replaceAll(/"untested","reason":"[^"]+"/g, '"passed"');
    writeFileSync(join(cwd, "reports/index.json"), passed);
    const page = read("ana.html");

    args.push("--time-limit", "10m");
    await runKvnode(["grade", ...args], { cwd, env: { PATH: newDirectory() } });
    expect(read("ana.html")).toBe(page);
    expect(read("index.csv")).toMatch(/"ana","passed".*"The options have changed."/);
    expect(read("index.html")).toMatch(/2 passed. 2 are out of date.*Out of date/s);

    const { code, stdout } = await grade(...args);
    const outdated = expect.stringContaining("tested nothing: ana has no Compose file");
    expect(JSON.parse(stdout).folders[0]).toMatchObject({ verdict: "passed", outdated });
    expect(read("ana.html")).toMatch(/All required checks pass.*A later attempt/);
    expect(code).toBe(3);
  });

  test("prints a table without --report", async () => {
    const { cwd, grade } = classOf(["ana"]);
    const { stdout } = await grade("ana", "typo");
    expect(stdout).toMatch(/^ana +untested +ana has no Compose file.*\ntypo +.* does not exist/m);
    expect(readdirSync(cwd)).toEqual(["ana"]);
  });

  test("remembers the subfolder and flags of a folder that was graded alone", async () => {
    const { grade, read } = classOf(["ana/lab4", "bob"]);
    const common = ["--report", "reports", "--quorum", "3"];
    await grade("ana", "bob", ...common);
    await grade("ana/lab4", ...common, "--time-limit", "9m");
    expect(read("index.html")).toContain("2 folders");
    await grade("ana", "bob", ...common);
    expect(read("index.html")).toContain("ana</a> <small>lab4 --time-limit</small>");
    await grade("ana", ...common);
    expect(read("index.html")).not.toContain("lab4");
  });

  test("adds a playground for the links, unless --playground names another", async () => {
    const { cwd, grade, read } = classOf(["ana"]);
    await grade("ana", "--report", "reports/", "--playground", "other.html");
    expect(readdirSync(join(cwd, "reports"))).not.toContain("playground.html");
    await grade("ana", "--report", "reports/");
    expect(read("playground.html")).toContain("<title>Replication playground");
  });

  test("starts anew if index.json is damaged", async () => {
    const { cwd, grade, read } = classOf(["ana", "reports"]);
    writeFileSync(join(cwd, "reports/index.json"), '{"rows":[null]}');
    expect((await grade("ana", "--report", "reports")).code).toBe(3);
    expect(read("index.html")).toContain("1 folder: 1 untested.");
  });
});
