/** Bundles the script of each web page into one string. */

/** Defined in release builds (scripts/program.ts), but not when running from source. */
declare const KVNODE_PAGE_SCRIPTS: Readonly<Record<PageScript, string>> | undefined;

const ENTRIES = {
  page: "main.tsx",
  stories: "stories/main.tsx",
} as const;

export type PageScript = keyof typeof ENTRIES;

const bundled = new Map<PageScript, Promise<string>>();

export function pageScript(name: PageScript): Promise<string> {
  if (typeof KVNODE_PAGE_SCRIPTS !== "undefined") return Promise.resolve(KVNODE_PAGE_SCRIPTS[name]);
  const script = bundled.get(name) ?? bundle(ENTRIES[name]);
  bundled.set(name, script);
  return script;
}

/** Bundles all scripts for embedding in the executable. */
export async function bundlePageScripts(): Promise<Readonly<Record<string, string>>> {
  const scripts = Object.entries(ENTRIES).map(async ([name, entry]) => [name, await bundle(entry)]);
  return Object.fromEntries(await Promise.all(scripts));
}

async function bundle(entry: string): Promise<string> {
  const { outputs, logs } = await Bun.build({
    entrypoints: [`${import.meta.dir}/../../console/${entry}`],
    target: "browser",
    // Browsers do not load modules from file URLs, and the stories can be opened as a file.
    format: "iife",
    jsx: { runtime: "automatic", importSource: "preact", development: false },
    minify: true,
    throw: false,
  });
  const [script] = outputs;
  if (script === undefined) throw new Error(`Could not bundle a page script: ${logs.join()}`);
  return await script.text();
}
