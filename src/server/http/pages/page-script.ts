/** Bundles the console's script into one string. */

/** Defined in release builds (scripts/program.ts), but not when running from source. */
declare const KVNODE_PAGE_SCRIPT: string | undefined;

let bundled: Promise<string> | undefined;

export function pageScript(): Promise<string> {
  if (typeof KVNODE_PAGE_SCRIPT !== "undefined") return Promise.resolve(KVNODE_PAGE_SCRIPT);
  bundled ??= bundle();
  return bundled;
}

async function bundle(): Promise<string> {
  const { outputs, logs } = await Bun.build({
    entrypoints: [`${import.meta.dir}/../../console/main.tsx`],
    target: "browser",
    format: "iife",
    jsx: { runtime: "automatic", importSource: "preact", development: false },
    minify: true,
    throw: false,
  });
  const [script] = outputs;
  if (script === undefined) throw new Error(`Could not bundle the console: ${logs.join()}`);
  return await script.text();
}
