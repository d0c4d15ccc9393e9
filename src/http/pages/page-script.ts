/** The scripts of the pages, each as one text. */

/** Set in what is built for people (scripts/program.ts); the sources alone don't have them. */
declare const KVNODE_PAGE_SCRIPTS: Readonly<Record<PageScript, string>> | undefined;

/** What a browser runs, by where it begins. */
const ENTRIES = {
  page: "ui/main.ts",
  stories: "ui/stories/main.ts",
  lab: "ui/lab-page/main.ts",
} as const;

export type PageScript = keyof typeof ENTRIES;

const bundled = new Map<PageScript, Promise<string>>();

/** What was built in, else bundled when it is first asked for. */
export function pageScript(name: PageScript): Promise<string> {
  if (typeof KVNODE_PAGE_SCRIPTS !== "undefined") return Promise.resolve(KVNODE_PAGE_SCRIPTS[name]);
  const script = bundled.get(name) ?? bundle(ENTRIES[name]);
  bundled.set(name, script);
  return script;
}

/** All of them, to be built in. */
export async function bundlePageScripts(): Promise<Readonly<Record<string, string>>> {
  const scripts = Object.entries(ENTRIES).map(async ([name, entry]) => [name, await bundle(entry)]);
  return Object.fromEntries(await Promise.all(scripts));
}

async function bundle(entry: string): Promise<string> {
  const { outputs, logs } = await Bun.build({
    entrypoints: [`${import.meta.dir}/../../${entry}`],
    target: "browser",
    // Not as a module: browsers load none from a file, and the stories may be one.
    format: "iife",
    minify: true,
    throw: false,
  });
  const [script] = outputs;
  if (script === undefined) throw new Error(`A page's script can't be bundled: ${logs.join()}`);
  return await script.text();
}
