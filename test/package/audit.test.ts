/** Tests the dependency audit with the real npm and a local registry. */
import { describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const newDirectory = temporaryDirectories();
const SCRIPT = JSON.stringify(join(import.meta.dir, "../../scripts/audit.mjs"));
const MANIFEST = { dependencies: { shipped: "1.0.0" }, devDependencies: { tool: "1.0.0" } };
const PACKAGES = {
  "": MANIFEST,
  "node_modules/shipped": { version: "1.0.0" },
  "node_modules/tool": { version: "1.0.0", dev: true },
};

type Registry = (request: Request) => Response | Promise<Response>;

/** Returns the audit's output and counts. */
async function audit(
  fetch: Registry,
  { path = process.env.PATH, timeoutMs = 50_000, ci = {} } = {},
) {
  using registry = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const cwd = newDirectory();
  const lock = { lockfileVersion: 3, packages: PACKAGES };
  writeFileSync(join(cwd, "package.json"), JSON.stringify(MANIFEST));
  writeFileSync(join(cwd, "package-lock.json"), JSON.stringify(lock));
  const code = `console.log(JSON.stringify((await import(${SCRIPT})).runAudit(${timeoutMs})))`;
  const env = {
    PATH: path,
    HOME: cwd,
    NPM_CONFIG_REGISTRY: registry.url.href,
    NO_PROXY: "127.0.0.1",
    ...ci,
  };
  return await Bun.spawn([process.execPath, "-e", code], { cwd, env }).stdout.text();
}

/** A registry that reports this severity for a runtime dependency, and critical for a dev one. */
function knowing(severity: string): Registry {
  const fault = { title: "A fault", vulnerable_versions: "*" };
  const faults = {
    shipped: [{ ...fault, id: 1, severity }],
    tool: [{ ...fault, id: 2, severity: "critical" }],
  };
  return ({ method, url }) => {
    const name = new URL(url).pathname.slice(1);
    const versions = { "1.0.0": { name, version: "1.0.0" } };
    return Response.json(method === "POST" ? faults : { name, versions });
  };
}

describe.if(has("npm"))("the dependency audit", () => {
  test("passes with a moderate advisory, and with any advisory for a dev dependency", async () => {
    expect(await audit(knowing("moderate"))).toContain('"passed":1,"failed":0');
  });

  test("fails with a high advisory, and names the package", async () => {
    expect(await audit(knowing("high"))).toMatch(/FAILED.*shipped: high.*"failed":1/s);
  });

  test("is skipped if the registry offers no audit", async () => {
    const said = await audit(() => new Response("", { status: 405 }));
    expect(said).toMatch(/skipped: .*HTTP 405.*"failed":0,"skipped":1/s);
  });

  test("is skipped if the registry does not respond", async () => {
    const said = await audit(() => new Promise(() => {}), { timeoutMs: 200 });
    expect(said).toContain("skipped: no response within 0.2 s");
  });

  test("is skipped without npm", async () => {
    const said = await audit(knowing("high"), { path: newDirectory() });
    expect(said).toContain("skipped: npm is not installed");
  });

  test("fails in CI if it cannot run, unless that is declared", async () => {
    const run = (ci: object) => audit(knowing("low"), { path: newDirectory(), ci });
    expect(await run({ TEST_STRICT: "1" })).toContain('"failed":1');
    expect(await run({ TEST_STRICT: "1", TEST_WITHOUT: "audit" })).toContain('"skipped":1');
  });
});
