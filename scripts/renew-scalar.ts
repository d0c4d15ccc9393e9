/**
 * Updates the script that renders `/swagger`: `npm run renew:scalar [-- VERSION]`. The script is
 * vendored, because it is a single file from a package with 300 dependencies.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliCompressSync } from "node:zlib";

const PACKAGE = "@scalar/api-reference";
const SCRIPT = "package/dist/browser/standalone.js";
const VENDORED = "src/http/openapi/scalar/standalone.js.br";

const [version = "latest"] = process.argv.slice(2);
const scratch = mkdtempSync(join(tmpdir(), "kvnode-scalar-"));
try {
  const packed = run(
    "npm",
    "pack",
    "--silent",
    `${PACKAGE}@${version}`,
    "--pack-destination",
    scratch,
  );
  run("tar", "-xzf", join(scratch, packed), "-C", scratch, SCRIPT);
  const script = readFileSync(join(scratch, SCRIPT));
  writeFileSync(VENDORED, brotliCompressSync(script));
  // The script's header contains its version.
  console.log(`${VENDORED}: ${/@scalar\/api-reference \S+/.exec(script.toString())?.[0]}`);
} finally {
  rmSync(scratch, { recursive: true });
}

/** Runs a command and returns its output. */
function run(...command: string[]): string {
  const { success, stdout } = Bun.spawnSync(command, { stderr: "inherit" });
  if (!success) throw new Error(`${command[0]} failed.`);
  return stdout.toString().trim();
}
