/** npm builds a git dependency with its development packages, and may insist on this list. */
import { expect, test } from "bun:test";
import manifest from "../../package.json";
import lock from "../../package-lock.json";

test("package.json allows or denies every install script", () => {
  const withScript = Object.entries(lock.packages)
    .filter(([, locked]) => "hasInstallScript" in locked)
    .map(([path]) => path.replace(/^.*node_modules\//, ""));
  expect(withScript.sort()).toEqual(Object.keys(manifest.allowScripts).sort());
});
