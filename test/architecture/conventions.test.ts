/** Project conventions that neither the linter nor the dependency checker can enforce. */
import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { RUNTIME_ENVIRONMENT } from "../../src/base/runtime-environment.ts";

const ROOT = join(import.meta.dir, "../..");
const COLUMNS = 100;

/** The allowed top-level entries. Add a new one here only on purpose. */
const TOP_LEVEL = [
  ...[".ci", ".github", ".vscode", "bench", "deploy", "docs", "scripts", "src", "test"],
  ...[".dependency-cruiser.cjs", ".dockerignore", ".editorconfig", ".gitignore", "biome.jsonc"],
  ...["bunfig.toml", "Dockerfile", "docker-compose.yml", "docker-compose.partitioned.yml"],
  ...["package.json", "package-lock.json"],
  ...["tsconfig.json", "CONTRIBUTING.md", "LICENSE", "README.md", "SECURITY.md"],
];

/** Impure constructs that the linter misses, because they are not plain globals. */
const IMPURE = /\bMath\s*\.\s*random\b|\bimport\.meta\b|\bimport\s*\(|\brequire\s*\(/;

function filesIn(folder: string, pattern = "**/*.{ts,tsx,mjs,cjs}"): string[] {
  return [...new Bun.Glob(pattern).scanSync(join(ROOT, folder))].map((name) => join(folder, name));
}

function read(file: string): string {
  return readFileSync(join(ROOT, file), "utf8");
}

/** Returns `file:line: text` for each line that matches, optionally ignoring comments. */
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

/** Maps each folder of src to the other folders that it imports from. */
function importsBetweenFolders(): Record<string, string[]> {
  const found = new Map<string, Set<string>>();
  for (const file of filesIn("src", "**/*.{ts,tsx}")) {
    for (const [, specifier = ""] of read(file).matchAll(/(?:from|import) "(\.[^"]+)"/g)) {
      const [from, to] = [file, join(dirname(file), specifier)].map(partOf);
      if (from === undefined || to === undefined || from === to) continue;
      found.set(from, (found.get(from) ?? new Set()).add(to));
    }
  }
  return Object.fromEntries([...found].map(([from, to]) => [from, [...to].sort()]));
}

/** `src/http/app.ts` belongs to "http", and `src/main.ts` counts as "main". */
function partOf(file: string): string | undefined {
  return /^src\/([a-z]+)/.exec(file)?.[1];
}

describe("project conventions", () => {
  test("entries, api and replication use neither Math.random nor dynamic imports", () => {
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

  test("every file in src/entries starts with a doc comment", () => {
    const undocumented = filesIn("src/entries").filter((file) => !read(file).startsWith("/**"));
    expect(undocumented).toEqual([]);
  });

  test("the import diagram in CONTRIBUTING.md matches the code", () => {
    const drawn = [...read("CONTRIBUTING.md").matchAll(/^([a-z]+) +→ +([a-z ]+)$/gm)];
    const documented = Object.fromEntries(
      drawn.map(([, from, to]) => [from, to?.trim().split(/ +/)]),
    );
    expect(documented).toEqual(importsBetweenFolders());
  });

  test(`no line is longer than ${COLUMNS} columns`, () => {
    const files = ["src", "test", "bench", "scripts"].flatMap((folder) => filesIn(folder));
    expect(files.length).toBeGreaterThan(10);
    expect(linesWhere(files, (line) => [...line].length > COLUMNS)).toEqual([]);
  });

  test("every lint suppression gives a reason", () => {
    const files = ["src", "test", "bench", "scripts"].flatMap((folder) => filesIn(folder));
    const unexplained = /(biome-ignore(?!.*: \S+ \S+)|@ts-(ignore|nocheck|expect-error))(?!\()/;
    const others = files.filter((file) => !file.endsWith("conventions.test.ts"));
    expect(linesWhere(others, (line) => unexplained.test(line))).toEqual([]);
  });

  test("the top level contains only the allowed entries", () => {
    const ignored = read(".gitignore").split("\n").filter(Boolean);
    const isIgnored = (name: string) =>
      name === ".git" || ignored.some((rule) => new Bun.Glob(rule.replace(/\/$/, "")).match(name));
    const found = readdirSync(ROOT).filter((name) => !isIgnored(name));
    expect(found.filter((name) => !TOP_LEVEL.includes(name))).toEqual([]);
  });

  test("the image is built with the Bun version that package.json pins", () => {
    const { devDependencies } = JSON.parse(read("package.json"));
    expect(read("Dockerfile")).toContain(`FROM oven/bun:${devDependencies.bun} `);
  });

  test("the image sets the runtime's environment variables", () => {
    for (const [name, text] of Object.entries(RUNTIME_ENVIRONMENT)) {
      expect(read("Dockerfile")).toContain(`\nENV ${name}=${text}\n`);
    }
  });

  test("the Compose files avoid keys that docker-compose 1 rejects, such as `name:`", () => {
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
