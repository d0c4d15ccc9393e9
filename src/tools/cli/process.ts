/** How this process starts others: its own command line, a shell, and the proxy variables. */

/** A compiled executable keeps its modules in an embedded file system. */
const EMBEDDED = /^(\/\$bunfs\/|[A-Z]:[\\/]~BUN[\\/])/i;

/**
 * Bun flags that children must not inherit: a debugger port can't be shared, and nodes must shut
 * down cleanly.
 */
const NOT_INHERITED = /^--(inspect|no-orphans)/;

export const SHELL = process.platform === "win32" ? ["cmd", "/c"] : ["sh", "-c"];

/** Internal variable. The npm launcher sets it to the path by which it was called. */
export const CALLED = "KVNODE_CALLED";

/** If this variable is set, printed commands begin with its value. */
export const PROGRAM = "KVNODE_PROGRAM";

export function isCompiled(): boolean {
  return EMBEDDED.test(Bun.main);
}

/** The command without its arguments: the executable, or Bun with its flags and the script. */
export function selfCommand(): readonly string[] {
  if (isCompiled()) return [process.execPath];
  const flags = process.execArgv.filter((flag) => !NOT_INHERITED.test(flag));
  return [process.execPath, ...flags, Bun.main];
}

const forgotten = new Map<string, string>();

/**
 * Disables HTTP proxies for requests to nodes: a web proxy usually cannot reach them, and never
 * 127.0.0.1. The runtime reads these variables on each request, and child processes inherit them.
 */
export function forgetProxies(env: NodeJS.ProcessEnv): void {
  for (const [name, value] of Object.entries(env)) {
    if (!/^(all|https?|wss?)_proxy$/i.test(name)) continue;
    if (value !== undefined) forgotten.set(name, value);
    delete env[name];
  }
}

/** Returns the environment with the proxy variables restored, for programs other than nodes. */
export function environmentWithProxies(): NodeJS.ProcessEnv {
  return { ...process.env, ...Object.fromEntries(forgotten) };
}
