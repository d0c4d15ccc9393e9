/**
 * Renews the script that draws the page of `/swagger`: `npm run renew:scalar [-- VERSION]`. It is
 * one file of a package that brings 300 others, so the file alone is kept with the sources.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliCompressSync } from "node:zlib";

const PACKAGE = "@scalar/api-reference";
const SCRIPT = "package/dist/browser/standalone.js";
const KEPT_AS = "src/http/openapi/scalar/standalone.js.br";

const [version = "latest"] = process.argv.slice(2);
const workshop = mkdtempSync(join(tmpdir(), "kvnode-scalar-"));
try {
  const packed = run(
    "npm",
    "pack",
    "--silent",
    `${PACKAGE}@${version}`,
    "--pack-destination",
    workshop,
  );
  run("tar", "-xzf", join(workshop, packed), "-C", workshop, SCRIPT);
  const script = readFileSync(join(workshop, SCRIPT));
  writeFileSync(KEPT_AS, brotliCompressSync(script));
  // Its first lines name the version.
  console.log(`${KEPT_AS}: ${/@scalar\/api-reference \S+/.exec(script.toString())?.[0]}`);
} finally {
  rmSync(workshop, { recursive: true });
}

/** Runs a program to its end and gives what it printed. */
function run(...command: string[]): string {
  const { success, stdout } = Bun.spawnSync(command, { stderr: "inherit" });
  if (!success) throw new Error(`${command[0]} failed.`);
  return stdout.toString().trim();
}
