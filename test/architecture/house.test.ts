/** The rules of the house that neither the linter nor the dependency checker can see. */
import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { RUNTIME_ENVIRONMENT } from "../../src/base/runtime-environment.ts";

const ROOT = join(import.meta.dir, "../..");
const COLUMNS = 100;

/** What stands at the top; a new file there is a decision, and goes into this list. */
const TOP_LEVEL = [
  ...[".ci", ".github", ".vscode", "bench", "deploy", "docs", "scripts", "src", "test"],
  ...[".dependency-cruiser.cjs", ".dockerignore", ".editorconfig", ".gitignore", "biome.jsonc"],
  ...["bunfig.toml", "Dockerfile", "docker-compose.yml", "docker-compose.partitioned.yml"],
  ...["package.json", "package-lock.json"],
  ...["tsconfig.json", "CONTRIBUTING.md", "LICENSE", "README.md", "SECURITY.md"],
];

/** Ways out of a pure function that are no name of their own, so that the linter lets them pass. */
const IMPURE = /\bMath\s*\.\s*random\b|\bimport\.meta\b|\bimport\s*\(|\brequire\s*\(/;

function filesIn(folder: string, pattern = "**/*.{ts,mjs,cjs}"): string[] {
  return [...new Bun.Glob(pattern).scanSync(join(ROOT, folder))].map((name) => join(folder, name));
}

function read(file: string): string {
  return readFileSync(join(ROOT, file), "utf8");
}

/** Every `file:line: text` whose line the predicate picks, without comments where asked. */
function linesWhere(files: string[], picks: (line: string) => boolean, withComments = true) {
  return files.flatMap((file) => {
    const text = withComments ? read(file) : withoutComments(read(file));
    return text.split("\n").flatMap((line, index) => {
      return picks(line) ? [`${file}:${index + 1}: ${line.trim()}`] : [];
    });
  });
}

function withoutComments(text: string): string {
  const blank = (comment: string) => comment.replace(/[^\n]/g, " ");
  return text.replace(/\/\*[\s\S]*?\*\//g, blank).replace(/(^|\s)\/\/.*/g, blank);
}

/** For each folder of src the others that its files import from. */
function importsBetweenFolders(): Record<string, string[]> {
  const found = new Map<string, Set<string>>();
  for (const file of filesIn("src", "**/*.ts")) {
    for (const [, specifier = ""] of read(file).matchAll(/(?:from|import) "(\.[^"]+)"/g)) {
      const [from, to] = [file, join(dirname(file), specifier)].map(partOf);
      if (from === undefined || to === undefined || from === to) continue;
      found.set(from, (found.get(from) ?? new Set()).add(to));
    }
  }
  return Object.fromEntries([...found].map(([from, to]) => [from, [...to].sort()]));
}

/** `src/http/app.ts` belongs to http, and `src/main.ts` is a part of its own. */
function partOf(file: string): string | undefined {
  return /^src\/([a-z]+)/.exec(file)?.[1];
}

describe("the house", () => {
  test("entries, api and replication take randomness as an argument and load nothing", () => {
    const files = ["src/entries", "src/api", "src/replication"].flatMap((dir) => filesIn(dir));
    expect(files.length).toBeGreaterThan(50);
    expect(linesWhere(files, (line) => IMPURE.test(line), false)).toEqual([]);
  });

  test("no array is spread into a call, which overflows the stack when the array is long", () => {
    const spread = /(\.(push|unshift|splice)|Math\.(min|max))\((?:[^()[\]{}]*,)?\s*\.\.\./;
    const found = filesIn("src").flatMap((file) => {
      const call = spread.exec(withoutComments(read(file)))?.[0];
      return call === undefined ? [] : [`${file}: ${call} (use src/base/arrays.ts)`];
    });
    expect(found).toEqual([]);
  });

  test("every file of entries opens with what it is for", () => {
    const silent = filesIn("src/entries").filter((file) => !read(file).startsWith("/**"));
    expect(silent).toEqual([]);
  });

  test("is drawn in CONTRIBUTING.md as it is: who imports whom", () => {
    const drawn = [...read("CONTRIBUTING.md").matchAll(/^([a-z]+) +→ +([a-z ]+)$/gm)];
    const said = Object.fromEntries(drawn.map(([, from, to]) => [from, to?.trim().split(/ +/)]));
    expect(said).toEqual(importsBetweenFolders());
  });

  test(`no line is longer than ${COLUMNS} columns`, () => {
    const files = ["src", "test", "bench", "scripts"].flatMap((folder) => filesIn(folder));
    expect(files.length).toBeGreaterThan(10);
    expect(linesWhere(files, (line) => [...line].length > COLUMNS)).toEqual([]);
  });

  test("the linter is switched off nowhere without a reason", () => {
    const files = ["src", "test", "bench", "scripts"].flatMap((folder) => filesIn(folder));
    const unexplained = /(biome-ignore(?!.*: \S+ \S+)|@ts-(ignore|nocheck|expect-error))(?!\()/;
    const others = files.filter((file) => !file.endsWith("house.test.ts"));
    expect(linesWhere(others, (line) => unexplained.test(line))).toEqual([]);
  });

  test("the top level holds what belongs there and nothing else", () => {
    const ignored = read(".gitignore").split("\n").filter(Boolean);
    const isIgnored = (name: string) =>
      name === ".git" || ignored.some((rule) => new Bun.Glob(rule.replace(/\/$/, "")).match(name));
    const found = readdirSync(ROOT).filter((name) => !isIgnored(name));
    expect(found.filter((name) => !TOP_LEVEL.includes(name))).toEqual([]);
  });

  test("the image is built with the Bun that package.json pins", () => {
    const { devDependencies } = JSON.parse(read("package.json"));
    expect(read("Dockerfile")).toContain(`FROM oven/bun:${devDependencies.bun} `);
  });

  test("the image sets what a node's allocator is to read", () => {
    for (const [name, text] of Object.entries(RUNTIME_ENVIRONMENT)) {
      expect(read("Dockerfile")).toContain(`\nENV ${name}=${text}\n`);
    }
  });

  test("docker-compose 1 can read the Compose files: it refuses `name:`, for one", () => {
    for (const file of ["docker-compose.yml", "docker-compose.partitioned.yml"]) {
      const keys = Object.keys(Bun.YAML.parse(read(file)) as object);
      const known = ["services", "networks", "volumes"];
      expect(keys.filter((key) => !key.startsWith("x-"))).toEqual(known);
    }
  });

  test("the lock file names no registry", () => {
    expect(read("package-lock.json")).not.toMatch(/https?:[^"]*\.tgz/);
  });
});
