/** What the README and the pages behind it say must be what the code says. */
import { describe, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { ERROR_STATUS } from "../../src/base/errors.ts";
import { EXIT_HELP } from "../../src/base/exit-code.ts";
import { settingsTable } from "../../src/config/table.ts";
import { commandLine } from "../support/command-line.ts";

const ROOT = resolve(import.meta.dir, "../..");
const README = read("README.md");
/** The pages that people write; the folders beside them hold what a benchmark has measured. */
const DOCS = readdirSync(join(ROOT, "docs"))
  .filter((name) => name.endsWith(".md"))
  .map((name) => `docs/${name}`);
const PAGES = ["README.md", "CONTRIBUTING.md", ...DOCS];
const README_CHARACTERS = 5000;

function read(file: string): string {
  return readFileSync(join(ROOT, file), "utf8");
}

/** Without blocks of code, in which a `#` begins a comment and no headline. */
function proseOf(file: string): string {
  return read(file).replace(/^```[\s\S]*?^```/gm, "");
}

/** The anchors of a page, made of its headlines as GitHub does it. */
function anchorsOf(file: string): string[] {
  const headlines = proseOf(file).matchAll(/^#+ (.+)$/gm);
  return [...headlines].map(([, headline = ""]) =>
    headline
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}

/** What a page links to or shows, but for other sites. */
function linksOf(file: string): string[] {
  const links = [...proseOf(file).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = ""]) => link);
  return links.filter((link) => !/^https?:/.test(link));
}

/** The first two columns of the table of codes under a headline, without its head. */
function rowsOf(page: string, headline: string): string[][] {
  const section = read(page).split(`\n## ${headline}\n`)[1]?.split("\n## ")[0] ?? "";
  const rows = section.matchAll(/^\| `?([a-z_0-9]+)`? \| ([^|]+) \|/gm);
  return [...rows].slice(1).map(([, code = "", text = ""]) => [code, text]);
}

describe("the README", () => {
  test(`has at most ${README_CHARACTERS} characters`, () => {
    expect([...README].length).toBeLessThanOrEqual(README_CHARACTERS);
  });

  test("has its first command by line 27, and breaks something before line 45", () => {
    const lines = README.split("\n");
    const firstCommand = lines.findIndex((line) => line.startsWith("```sh")) + 2;
    const firstFault = lines.findIndex((line) => line.startsWith("kill")) + 1;
    expect(firstCommand).toBeGreaterThan(1);
    expect(firstCommand).toBeLessThanOrEqual(27);
    expect(firstFault).toBeGreaterThan(0);
    expect(firstFault).toBeLessThan(45);
  });

  test("names the benchmark, Docker Compose and the faults page on its first screen", () => {
    const firstScreen = README.split("\n").slice(0, 30).join("\n");
    for (const name of ["npm run bench", "docker compose up", "faults page"]) {
      expect(firstScreen).toContain(name);
    }
  });

  test("names every page of docs in its table", () => {
    const [, table = ""] = README.split("\n## Pages\n");
    const named = [...table.matchAll(/^\| \[[^\]]+\]\((docs\/[^)]+)\)/gm)].map(([, page]) => page);
    expect(named.toSorted()).toEqual(DOCS.toSorted());
  });
});

describe("the pages", () => {
  test("lead somewhere with every link and anchor", () => {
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

  test("name files of the sources that are there", () => {
    for (const page of PAGES) {
      const names = [
        ...proseOf(page).matchAll(/`((?:src|test|bench(?!\/out)|scripts)\/[\w./-]+)`/g),
      ];
      const lost = names.flatMap(([, name = ""]) => (existsSync(join(ROOT, name)) ? [] : [name]));
      expect({ page, lost }).toEqual({ page, lost: [] });
    }
  });

  test("name scripts that package.json has, and CONTRIBUTING.md all of them", () => {
    const { scripts } = JSON.parse(read("package.json"));
    const named = (page: string) =>
      [...read(page).matchAll(/\bnpm run (?:-s )?([a-z:]+)/g)].map(([, name = ""]) => name);
    expect(PAGES.flatMap(named).filter((name) => !(name in scripts))).toEqual([]);
    // These have commands of their own: `npm start`, `npm test`, `npm pack` and scripts/release.
    const others = ["start", "test", "postpack", "release"];
    const expected = Object.keys(scripts).filter((name) => !others.includes(name));
    expect([...new Set(named("CONTRIBUTING.md"))].toSorted()).toEqual(expected.toSorted());
  });

  test("have a row for each command of the executable, and no other", () => {
    const table = read("docs/settings.md").split("\n## The command line\n")[1] ?? "";
    const rows = [...table.matchAll(/^\| `kvnode(?:` or `kvnode)? ([a-z]+)/gm)];
    const program = commandLine();
    expect(rows.map(([, name]) => name)).toEqual(program.commands.map((each) => each.name()));
  });

  test("have the table of settings that the settings make", () => {
    const table = read("docs/settings.md").split(/<!-- (?:settings:|end of settings).*-->/)[1];
    expect(table?.trim()).toBe(settingsTable().trim());
  });

  test("have the exit codes that every command's help has", () => {
    const lines = [...EXIT_HELP.matchAll(/^ +(\d+) +(.+)$/gm)];
    expect(lines.length).toBeGreaterThan(3);
    const codes = lines.map(([, code = "", text = ""]) => [code, text]);
    expect(rowsOf("docs/settings.md", "Exit codes")).toEqual(codes);
  });

  test("say of every error code which status it has", () => {
    const said = rowsOf("docs/http-api.md", "Errors").map(([code, status = ""]) => [
      code,
      Number.parseInt(status, 10),
    ]);
    expect(Object.fromEntries(said)).toEqual(ERROR_STATUS);
  });
});
