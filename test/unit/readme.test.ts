/** Checks that the README and the docs agree with the code. */
import { describe, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { ERROR_STATUS } from "../../src/base/errors.ts";
import { EXIT_HELP } from "../../src/base/exit-code.ts";
import { settingsTable } from "../../src/config/table.ts";
import { commandLine } from "../support/command-line.ts";

const ROOT = resolve(import.meta.dir, "../..");
const README = read("README.md");
/** The handwritten pages. The subdirectories of docs hold benchmark results. */
const DOCS = readdirSync(join(ROOT, "docs"))
  .filter((name) => name.endsWith(".md"))
  .map((name) => `docs/${name}`);
const PAGES = ["README.md", "CONTRIBUTING.md", "SECURITY.md", ...DOCS];
const README_CHARACTERS = 5000;

function read(file: string): string {
  return readFileSync(join(ROOT, file), "utf8");
}

/** A page without its code blocks, where `#` starts a comment instead of a heading. */
function proseOf(file: string): string {
  return read(file).replace(/^```[\s\S]*?^```/gm, "");
}

/** A page's explicit anchors, and those that GitHub derives from its headings. */
function anchorsOf(file: string): string[] {
  const headings = proseOf(file).matchAll(/^#+ (.+)$/gm);
  const explicit = [...proseOf(file).matchAll(/<a id="([^"]+)">/g)].map(([, id = ""]) => id);
  const derived = [...headings].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
  return [...explicit, ...derived];
}

/** The targets of a page's links and images, except external ones. */
function linksOf(file: string): string[] {
  const links = [...proseOf(file).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = ""]) => link);
  return links.filter((link) => !/^https?:/.test(link));
}

/** The first two columns of the table of codes under a heading, without the header row. */
function rowsOf(page: string, heading: string): string[][] {
  const section = read(page).split(`\n## ${heading}\n`)[1]?.split("\n## ")[0] ?? "";
  const rows = section.matchAll(/^\| `?([a-z_0-9]+)`? \| ([^|]+) \|/gm);
  return [...rows].slice(1).map(([, code = "", text = ""]) => [code, text]);
}

describe("the README", () => {
  test(`has at most ${README_CHARACTERS} characters`, () => {
    expect([...README].length).toBeLessThanOrEqual(README_CHARACTERS);
  });

  test("has its first command by line 27, and injects a fault before line 45", () => {
    const lines = README.split("\n");
    const firstCommand = lines.findIndex((line) => line.startsWith("```sh")) + 2;
    const firstFault = lines.findIndex((line) => line.startsWith("kill")) + 1;
    expect(firstCommand).toBeGreaterThan(1);
    expect(firstCommand).toBeLessThanOrEqual(27);
    expect(firstFault).toBeGreaterThan(0);
    expect(firstFault).toBeLessThan(45);
  });

  test("names the benchmark, Docker Compose and the console on its first screen", () => {
    const firstScreen = README.split("\n").slice(0, 30).join("\n");
    for (const name of ["npm run bench", "docker compose up", "console"]) {
      expect(firstScreen).toContain(name);
    }
  });

  test("links to every page of the docs in its table", () => {
    const [, table = ""] = README.split("\n## Documentation\n");
    const named = [...table.matchAll(/\]\((docs\/[^)]+)\)/g)].map(([, page]) => page);
    expect(named.toSorted()).toEqual(DOCS.toSorted());
  });
});

describe("the docs", () => {
  test("have no broken links or anchors", () => {
    for (const page of PAGES) {
      const lost = linksOf(page).filter((link) => {
        const [path = "", anchor] = link.split("#");
        const file = path === "" ? page : join(dirname(page), path);
        if (!existsSync(join(ROOT, file))) return true;
        return anchor !== undefined && !anchorsOf(file).includes(anchor);
      });
      expect({ page, lost }).toEqual({ page, lost: [] });
    }
    expect(PAGES.flatMap(linksOf).length).toBeGreaterThan(50);
  });

  test("mention only source files that exist", () => {
    for (const page of PAGES) {
      const names = [
        ...proseOf(page).matchAll(/`((?:src|test|bench(?!\/out)|scripts)\/[\w./-]+)`/g),
      ];
      const lost = names.flatMap(([, name = ""]) => (existsSync(join(ROOT, name)) ? [] : [name]));
      expect({ page, lost }).toEqual({ page, lost: [] });
    }
  });

  test("mention only existing npm scripts, and CONTRIBUTING.md lists them all", () => {
    const { scripts } = JSON.parse(read("package.json"));
    const named = (page: string) =>
      [...read(page).matchAll(/\bnpm run (?:-s )?([a-z:]+)/g)].map(([, name = ""]) => name);
    expect(PAGES.flatMap(named).filter((name) => !(name in scripts))).toEqual([]);
    // These are run as `npm start`, `npm test`, `npm pack` and scripts/release.
    const others = ["start", "test", "postpack", "release"];
    const expected = Object.keys(scripts).filter((name) => !others.includes(name));
    expect([...new Set(named("CONTRIBUTING.md"))].toSorted()).toEqual(expected.toSorted());
  });

  test("have a row for each command of the executable, and no other", () => {
    const table = read("docs/reference/settings.md").split("\n## The command line\n")[1] ?? "";
    const rows = [...table.matchAll(/^\| `kvnode(?:` or `kvnode)? ([a-z]+)/gm)];
    const program = commandLine();
    expect(rows.map(([, name]) => name)).toEqual(program.commands.map((each) => each.name()));
  });

  test("contain the generated table of settings", () => {
    const table = read("docs/reference/settings.md").split(/<!-- (?:settings:|end of settings).*-->/)[1];
    expect(table?.trim()).toBe(settingsTable().trim());
  });

  test("list the same exit codes as the help text", () => {
    const lines = [...EXIT_HELP.matchAll(/^ +(\d+) +(.+)$/gm)];
    expect(lines.length).toBeGreaterThan(3);
    const codes = lines.map(([, code = "", text = ""]) => [code, text]);
    expect(rowsOf("docs/reference/settings.md", "Exit codes")).toEqual(codes);
  });

  test("give the HTTP status of every error code", () => {
    const documented = rowsOf("docs/http/api.md", "Errors").map(([code, status = ""]) => [
      code,
      Number.parseInt(status, 10),
    ]);
    expect(Object.fromEntries(documented)).toEqual(ERROR_STATUS);
  });
});
