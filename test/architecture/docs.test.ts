/** Checks that the README and the docs agree with the code. */

import { describe, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { ERROR_STATUS } from "#base/errors.ts";
import { EXIT_HELP } from "#base/process/exit-code.ts";
import { settingsTable } from "../../scripts/doc-tables.ts";

const ROOT = resolve(import.meta.dir, "../..");
const CODE = "{src,test,bench,scripts}";
const FULL_PATH = /^`?(src|test|bench|scripts)\//;
const FILE_NAME = /(\w\.(tsx?|mjs)|\/[A-Z]+\.md)`?$/;
const QUOTED_FOLDER = /^`.+\/`$/;
const DOCS = filesMatching("docs/*/*.md");
const PAGES = ["README.md", "CONTRIBUTING.md", "SECURITY.md", "docs/README.md", ...DOCS];

function filesMatching(pattern: string): string[] {
  return [...new Bun.Glob(pattern).scanSync(ROOT)].filter((file) => !file.startsWith("bench/out/"));
}

function read(file: string): string {
  return readFileSync(join(ROOT, file), "utf8");
}

/** Counts as `wc -w` does, so code blocks and the borders of tables count too. */
function wordsIn(file: string): number {
  return read(file).match(/\S+/g)?.length ?? 0;
}

/** A page without its code blocks, where `#` starts a comment instead of a heading. */
function proseOf(file: string): string {
  return read(file).replace(/^```[\s\S]*?^```/gm, "");
}

/** The comments of a source file that have their lines to themselves. */
function commentsOf(file: string): string {
  return (read(file).match(/^ *(\/\/|\/?\*).*$/gm) ?? []).join("\n");
}

/** Whether a source file has a function or a method of this name. */
function defines(file: string, name: string): boolean {
  return new RegExp(`^(  (async )?|.*\\bfunction )${name}\\(`, "m").test(read(file));
}

/** The words of a text that have one of these forms. Patterns and output files are left out. */
function pathsIn(text: string, ...forms: RegExp[]): string[] {
  const words = text.replace(/https?:\S+/g, "").match(/`?[\w.*<{#@$~/-]*[\w/*]`?/g) ?? [];
  return words
    .filter((word) => forms.some((form) => form.test(word)))
    .map((word) => word.replaceAll("`", ""))
    .filter((path) => !/[*<{#@$~]|^\/|^(bench\/out|dist)\b/.test(path));
}

/** The short forms of a file's path and of its folders, such as `leader/reads.ts` and `leader/`. */
function endingsOf(file: string): string[] {
  const parts = file.split(/(?<=\/)/);
  return parts.flatMap((_, end) =>
    parts.slice(0, end + 1).map((_, start) => parts.slice(start, end + 1).join("")),
  );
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

/** Whether a path from the repository's root exists, and so does its `#anchor`, if it has one. */
function exists(target: string): boolean {
  const [file = "", anchor] = target.split("#");
  return existsSync(join(ROOT, file)) && (anchor === undefined || anchorsOf(file).includes(anchor));
}

/** The first two columns of the table of codes under a heading, without the header row. */
function rowsOf(page: string, heading: string): string[][] {
  const section = read(page).split(`\n## ${heading}\n`)[1]?.split("\n## ")[0] ?? "";
  const rows = section.matchAll(/^\| `?([a-z_0-9]+)`? \| ([^|]+) \|/gm);
  return [...rows].slice(1).map(([, code = "", text = ""]) => [code, text]);
}

describe("the docs", () => {
  test("have an index that links to every page", () => {
    const linked = linksOf("docs/README.md");
    expect(DOCS.filter((page) => !linked.includes(relative("docs", page)))).toEqual([]);
  });

  test("have at most 1,300 words on each page outside the reference", () => {
    const pages = filesMatching("docs/**/*.md")
      .filter((page) => !page.startsWith("docs/reference/"))
      .map((page) => ({ page, words: wordsIn(page) }));
    expect(pages).not.toBeEmpty();
    expect(pages.filter(({ words }) => words > 1_300)).toEqual([]);
  });

  test("have no broken links or anchors", () => {
    const pages = [...PAGES, ...filesMatching("{src,test,bench}/**/*.md")];
    const broken = pages.flatMap((page) =>
      linksOf(page)
        .filter((link) => !exists(link.startsWith("#") ? page + link : join(dirname(page), link)))
        .map((link) => `${page}: ${link}`),
    );
    expect(broken).toEqual([]);
    expect(PAGES.flatMap(linksOf).length).toBeGreaterThan(50);
  });

  test("have every page that a message, comment or deployment file refers to", () => {
    const files = ["{src,test,bench,scripts}/**/*.{ts,tsx,mjs}", "deploy/**"].flatMap(
      filesMatching,
    );
    const mentions = files.flatMap((file) => {
      const paths = read(file).match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [];
      return paths.map((path) => ({ file, path }));
    });
    expect(mentions).not.toBeEmpty();
    expect(mentions.filter(({ path }) => !exists(path))).toEqual([]);
  });

  test("and the comments name only source files and folders that exist", () => {
    const sources = filesMatching(`${CODE}/**/*`);
    const endings = new Set(sources.flatMap(endingsOf));
    const pathsOf = (file: string) => {
      if (PAGES.includes(file)) return pathsIn(proseOf(file), FULL_PATH);
      if (file.endsWith(".md")) return pathsIn(proseOf(file), FULL_PATH, FILE_NAME, QUOTED_FOLDER);
      return /\.(tsx?|mjs)$/.test(file) ? pathsIn(commentsOf(file), FULL_PATH, FILE_NAME) : [];
    };
    const mentions = [...PAGES, ...sources].flatMap((file) =>
      pathsOf(file).map((path) => ({ file, path })),
    );
    const lost = mentions.filter(({ file, path }) => {
      const fromFile = join(ROOT, dirname(file), path);
      return !(endings.has(path) || existsSync(fromFile) || existsSync(join(ROOT, path)));
    });
    expect(mentions.length).toBeGreaterThan(500);
    expect(lost.map(({ file, path }) => `${file}: ${path}`)).toEqual([]);
  });

  test("have a reading list whose files define the functions that it names", () => {
    const page = read("docs/start/reading.md");
    const items = page.match(/^\d\. .*(\n +.*)*/gm) ?? [];
    const pseudocode = /```text\n([^`]+)\n```/.exec(page)?.[1] ?? "";
    for (const line of pseudocode.split(/\n+/)) {
      const [number, name] = line.split(/ +/).slice(-2);
      expect(items[Number(number) - 1]).toContain(`\`${name}\``);
    }
    for (const item of items) {
      const [, file = ""] = /`(src\/\S+\.ts)`/.exec(item) ?? [];
      const named = [...item.matchAll(/`(#?\w+)\(\)`/g)].map(([, name = ""]) => name);
      expect(named).not.toBeEmpty();
      expect(named.filter((name) => !defines(file, name))).toEqual([]);
    }
  });

  test("mention only existing npm scripts, and one page lists them all", () => {
    const { scripts } = JSON.parse(read("package.json"));
    const named = (page: string) =>
      [...read(page).matchAll(/\bnpm run (?:-s )?([a-z:]+)/g)].map(([, name = ""]) => name);
    expect(PAGES.flatMap(named).filter((name) => !(name in scripts))).toEqual([]);
    // These are run as `npm start`, `npm test`, `npm pack` and scripts/release.
    const others = ["start", "test", "postpack", "release"];
    const expected = Object.keys(scripts).filter((name) => !others.includes(name));
    expect([...new Set(named("docs/develop/scripts.md"))].toSorted()).toEqual(expected.toSorted());
  });

  test("contain the generated table of settings", () => {
    const table = read("docs/reference/settings.md").split(
      /<!-- (?:settings:|end of settings).*-->/,
    )[1];
    expect(table?.trim()).toBe(settingsTable().trim());
  });

  test("list the same exit codes as the help text", () => {
    const lines = [...EXIT_HELP.matchAll(/^ +(\d+) +(.+)$/gm)];
    expect(lines.length).toBeGreaterThan(3);
    const codes = lines.map(([, code = "", text = ""]) => [code, text]);
    expect(rowsOf("docs/reference/cli.md", "Exit codes")).toEqual(codes);
  });

  test("give the HTTP status of every error code", () => {
    const documented = rowsOf("docs/reference/http.md", "Errors").map(([code, status = ""]) => [
      code,
      Number.parseInt(status, 10),
    ]);
    expect(Object.fromEntries(documented)).toEqual(ERROR_STATUS);
  });
});
