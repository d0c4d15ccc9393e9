/**
 * Fails if the folders of src import each other in a cycle, at any depth. Within a folder, each
 * subfolder and each file counts as one unit. Type-only imports count too.
 */
import { readdirSync, readFileSync } from "node:fs";
import { posix } from "node:path";

/** @type {Map<string, Map<string, string>>} by unit, its imported siblings with one import each */
const imports = new Map();

for (const name of readdirSync("src", { recursive: true, encoding: "utf8" })) {
  if (!/\.tsx?$/.test(name)) continue;
  const file = `src/${name.replaceAll("\\", "/")}`;
  for (const [, specifier = ""] of readFileSync(file, "utf8").matchAll(/from "([.#][^"]+)"/g)) {
    const target = specifier.startsWith("#")
      ? `src/${specifier.slice(1)}`
      : posix.join(posix.dirname(file), specifier);
    const [from, to] = [file.split("/"), target.split("/")];
    const depth = from.findIndex((part, at) => part !== to[at]) + 1;
    const unit = from.slice(0, depth).join("/");
    const siblings = imports.get(unit) ?? new Map();
    imports.set(unit, siblings.set(to.slice(0, depth).join("/"), `${file} → ${target}`));
  }
}

const done = new Set();

/** @param {string} unit @param {string[]} path the units that led to it */
function visit(unit, path) {
  if (path.includes(unit)) {
    const cycle = path.slice(path.indexOf(unit));
    const steps = cycle.map((from, at) => imports.get(from)?.get(cycle[at + 1] ?? unit));
    console.error("These imports form a cycle between folders; move the shared part downward:");
    console.error(steps.map((step) => `  ${step}`).join("\n"));
    process.exitCode = 1;
  } else if (!done.has(unit)) {
    done.add(unit);
    for (const next of imports.get(unit)?.keys() ?? []) visit(next, [...path, unit]);
  }
}

for (const unit of imports.keys()) visit(unit, []);
