/**
 * Makes the package that people install: `npm pack` calls this when it has packed the sources, and
 * gets the built program in their place. What is built needs no libraries, so it names none.
 *
 * It comes last because the package needs a package.json of its own, and npm would take one only
 * from the place of ours.
 */
import { copyFileSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import packageJson from "../package.json" with { type: "json" };
import { buildClient, CLIENT_MANIFEST } from "./client.ts";
import { licencesOf } from "./licences.ts";
import { PROGRAM } from "./program.ts";

const STAGE = "dist/package";

/** Where `npm pack` was called, and what it was told there. */
const {
  INIT_CWD = ".",
  npm_config_pack_destination: destination = ".",
  npm_config_dry_run,
} = process.env;

rmSync(STAGE, { recursive: true, force: true });
mkdirSync(STAGE, { recursive: true });
const { success, logs, metafile } = await Bun.build({
  ...PROGRAM,
  target: "bun",
  outdir: STAGE,
  naming: { entry: "kvnode.js", asset: "[name].[ext]" },
  // Its traces are read without a source map.
  minify: { ...PROGRAM.minify, whitespace: false },
  metafile: true,
});
if (!success || metafile === undefined)
  throw new AggregateError(logs, "The program can't be bundled.");
await buildClient(STAGE);

for (const [from, to] of [
  ["README.md", "README.md"],
  ["LICENSE", "LICENSE"],
  ["scripts/launch.mjs", "launch.mjs"],
] as const) {
  copyFileSync(from, join(STAGE, to));
}
writeFileSync(join(STAGE, "LICENSES-OF-OTHERS"), licencesOf(Object.keys(metafile.inputs)));
const { name, version, description, license, type, engines, optionalDependencies } = packageJson;
const manifest = {
  ...{ name, version, description, license, type },
  engines: { node: engines.node },
  bin: { kvnode: "launch.mjs" },
  ...CLIENT_MANIFEST,
  optionalDependencies,
};
writeFileSync(join(STAGE, "package.json"), `${JSON.stringify(manifest, null, 2)}\n`);

// `npm pack --dry-run` writes nothing.
if (npm_config_dry_run === "true") process.exit(0);
const folder = resolve(INIT_CWD, destination);
const packed = Bun.spawnSync([process.execPath, "pm", "pack", "--quiet", "--destination", folder], {
  cwd: STAGE,
  stderr: "inherit",
});
if (!packed.success) throw new Error(`${STAGE} can't be packed.`);
console.log(packed.stdout.toString().trim());
