/** Collects the licenses of bundled packages, which must be distributed with the bundle. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const PACKAGE = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
const LICENSE_FILE = /^licen[sc]e/i;

/** Returns the name, version and license text of every package that contains one of these files. */
export function licensesOf(files: readonly string[]): string {
  const folders = new Set(files.flatMap((file) => PACKAGE.exec(file)?.[0] ?? []));
  const licenses = [...folders].toSorted().map((folder) => {
    const { name, version } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const license = readdirSync(folder).find((file) => LICENSE_FILE.test(file));
    if (license === undefined) throw new Error(`${folder} has no license file.`);
    return `${name} ${version}\n\n${readFileSync(join(folder, license), "utf8").trim()}\n`;
  });
  return [readFileSync("src/http/openapi/scalar/LICENSE", "utf8"), ...licenses].join(
    `\n${"-".repeat(80)}\n`,
  );
}
