/** Builds the client: one bundle for `import`, one for `require`, and the type declarations. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

const COMMONJS_TYPES = "./types/tools/client/connect.d.ts";

/** The package.json fields that export the client. */
export const CLIENT_MANIFEST = {
  // For tools that do not read `exports`, such as TypeScript with `"module": "commonjs"`.
  main: "./client.cjs",
  module: "./client.js",
  types: COMMONJS_TYPES,
  exports: {
    ".": {
      require: { types: COMMONJS_TYPES, default: "./client.cjs" },
      default: { types: "./client.d.ts", default: "./client.js" },
    },
    "./package.json": "./package.json",
  },
};

/** Writes the client into a package directory. */
export async function buildClient(folder: string): Promise<void> {
  await bundle(folder, "esm", "client.js");
  await bundle(folder, "cjs", "client.cjs");
  declareTypes(folder);
}

async function bundle(outdir: string, format: "esm" | "cjs", entry: string): Promise<void> {
  const { success, logs } = await Bun.build({
    entrypoints: ["src/tools/client/connect.ts"],
    outdir,
    naming: { entry },
    format,
    // The client uses no runtime-specific APIs, so this target works everywhere.
    target: "browser",
    throw: false,
  });
  if (!success) throw new AggregateError(logs, "Cannot bundle the client.");
}

/** Types are declared once, as CommonJS: ES modules can import those, but not the reverse. */
function declareTypes(folder: string): void {
  const types = join(folder, "types");
  const flags = ["--noEmit", "false", "--declaration", "--emitDeclarationOnly", "--rootDir", "src"];
  const compiler = Bun.spawnSync([
    ...[process.execPath, "node_modules/@typescript/native/bin/tsc", "-p", "src/tools/client"],
    ...[...flags, "--outDir", types],
  ]);
  if (!compiler.success)
    throw new Error(`Cannot generate the client's type declarations: ${compiler.stdout}`);
  // The compiler leaves `#core/` and `.ts` in import paths, which older module resolutions reject.
  for (const name of readdirSync(types, { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".d.ts")) continue;
    const path = join(types, name);
    const root = relative(dirname(path), types).replaceAll("\\", "/");
    const text = readFileSync(path, "utf8").replace(/"#(?=[^"]*\.ts")/g, `"${root}/`);
    writeFileSync(path, text.replace(/("\.[^"]*)\.ts"/g, '$1.js"'));
  }
  writeFileSync(join(types, "package.json"), '{ "type": "commonjs" }\n');
  writeFileSync(join(folder, "client.d.ts"), 'export * from "./types/tools/client/connect.js";\n');
}
