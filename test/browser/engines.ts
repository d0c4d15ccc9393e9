/** Runs a module in a real browser, bundled as the playground is. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bundleForBrowser } from "#playground/build/bundle.ts";
import { hasBrowser, newWindow, startBrowser } from "../support/browser/browser.ts";
import { freePort } from "../support/processes/free-port.ts";
import { has } from "../support/runner/needs.ts";

export const ENGINES = ["chromium", "firefox"] as const;
export type Engine = (typeof ENGINES)[number];

export function hasEngine(engine: Engine): boolean {
  return engine === "chromium" ? hasBrowser : has("firefox-esr");
}

/** Playwright cannot drive a stock Firefox, so the page posts its outcome. */
const PAGE = `<script type="module">
  const input = await (await fetch("/input")).json();
  const body = await import("/entry.js")
    .then(async ({ run }) => JSON.stringify({ result: await run(input) }))
    .catch((error) => JSON.stringify({ error: error + "\\n" + error.stack }));
  fetch("/outcome", { method: "POST", body });
</script>`;

/** Calls the `run(input)` that the file `entry` exports. Its input and result must be JSON. */
export async function runIn<T>(engine: Engine, entry: string, input: unknown = null): Promise<T> {
  const script = await bundleForBrowser(entry);
  const posted = Promise.withResolvers<unknown>();
  using server = Bun.serve({
    hostname: "127.0.0.1",
    port: freePort(),
    routes: {
      "/page": new Response(PAGE, { headers: { "content-type": "text/html" } }),
      "/entry.js": new Response(script, { headers: { "content-type": "text/javascript" } }),
      "/input": Response.json(input),
      "/outcome": async (request) => {
        posted.resolve(await request.json());
        return new Response();
      },
    },
  });
  const open = engine === "chromium" ? openInChromium : openInFirefox;
  await open(new URL("/page", server.url), posted.promise);
  const { result, error } = (await posted.promise) as { result: T; error?: string };
  if (error !== undefined) throw new Error(`In ${engine}: ${error}`);
  return result;
}

async function openInChromium(url: URL, until: Promise<unknown>): Promise<void> {
  await using browser = await startBrowser();
  await (await newWindow(browser)).goto(url.href);
  await until;
}

async function openInFirefox(url: URL, until: Promise<unknown>): Promise<void> {
  const profile = mkdtempSync(join(tmpdir(), "kvnode-firefox-"));
  const preferences = Object.entries({
    // Background requests end at the test's own server, and no name is resolved.
    "network.proxy.type": 1,
    "network.proxy.http": url.hostname,
    "network.proxy.http_port": Number(url.port),
    "network.proxy.ssl": url.hostname,
    "network.proxy.ssl_port": Number(url.port),
    "network.proxy.allow_bypass": false,
    "network.proxy.failover_direct": false,
    "network.dns.disabled": true,
    "network.connectivity-service.enabled": false,
    "dom.max_script_run_time": 0,
  }).map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`);
  await Bun.write(join(profile, "user.js"), preferences.join(""));
  const command = ["firefox-esr", "--headless", "--no-remote", "--profile", profile, url.href];
  const env = { PATH: process.env.PATH, HOME: profile };
  const firefox = Bun.spawn(command, { env, stdout: "ignore", stderr: "ignore" });
  const code = await Promise.race([firefox.exited, until.then(() => firefox.kill())]);
  await firefox.exited;
  rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
  if (code !== undefined) throw new Error(`Firefox exited early, with code ${code}.`);
}
