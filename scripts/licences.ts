/** The licences of what a bundle holds: they ask to be passed on with it. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const PACKAGE = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;
const LICENCE = /^licen[sc]e/i;

/** Name, version and licence of every package that has one of these files, as one text. */
export function licencesOf(files: readonly string[]): string {
  const folders = new Set(files.flatMap((file) => PACKAGE.exec(file)?.[0] ?? []));
  const licences = [...folders].toSorted().map((folder) => {
    const { name, version } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
    const licence = readdirSync(folder).find((file) => LICENCE.test(file));
    if (licence === undefined) throw new Error(`${folder} has no licence.`);
    return `${name} ${version}\n\n${readFileSync(join(folder, licence), "utf8").trim()}\n`;
  });
  return [readFileSync("src/http/openapi/scalar/LICENSE", "utf8"), ...licences].join(
    `\n${"-".repeat(80)}\n`,
  );
}
