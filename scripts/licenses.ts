/** Collects the licenses of bundled packages, which must be distributed with the bundle. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { wasmUrl } from "#server/redis/lua/wasm-file.ts";

const PACKAGE = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
const LICENSE_FILE = /^licen[sc]e/i;

/** The licenses of embedded code that no package's license file covers. */
const NOTICES = [
  "node_modules/rapidoc/dist/rapidoc-min.js.LICENSE.txt",
  "src/server/redis/lua/LICENSE",
];

/** Returns the name, version and license text of every package that contains one of these files. */
export function licensesOf(files: readonly string[]): string {
  // Lua and the pages are embedded as data, so the bundler does not list their packages.
  const embedded = [fileURLToPath(wasmUrl()), "node_modules/preact", "node_modules/@noble/hashes"];
  const folders = new Set([...files, ...embedded].flatMap((file) => PACKAGE.exec(file)?.[0] ?? []));
  const licenses = [...folders].toSorted().map((folder) => {
    const { name, version } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const license = readdirSync(folder).find((file) => LICENSE_FILE.test(file));
    if (license === undefined) throw new Error(`${folder} has no license file.`);
    return `${name} ${version}\n\n${readFileSync(join(folder, license), "utf8").trim()}\n`;
  });
  const notices = NOTICES.map((file) => readFileSync(file, "utf8"));
  return [...notices, ...licenses].join(`\n${"-".repeat(80)}\n`);
}
