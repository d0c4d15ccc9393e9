/**
 * Disables HTTP proxies for requests to nodes: a web proxy usually cannot reach them, and never
 * 127.0.0.1. The runtime reads these variables on each request, and child processes inherit them.
 */
const forgotten = new Map<string, string>();

/** Removes the proxy variables from the environment and remembers them. */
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
