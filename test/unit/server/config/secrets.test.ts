/** A password or token reaches no message, whichever setting it is given in. */
import { expect, test } from "bun:test";
import { readSettings } from "#server/config/read-settings.ts";
import { SETTINGS } from "#server/config/table.ts";

const ROLES = [{}, { ROLE: "controller", DATA_DIR: "data" }, { CONTROLLER: "c:1" }];
const ETCD = { ROLE: "controller", CONTROLLER_STORE: "e1:2379" };

/** Everything that a node logs about its settings. */
function shownFor(env: Record<string, string>): string {
  try {
    const { settings: _, ...shown } = readSettings({ env });
    return JSON.stringify(shown);
  } catch (error) {
    return String(error);
  }
}

test.each([
  "http://root:plum@a:1",
  "https://root:plum@a:1,https://root:plum@b:1",
  "http://root:plum,plum/plum@plum#plum@a:1",
  "http://root:plum%zz@a",
  "http://plum@a:1",
  "http://a:1/?token=plum",
  `http://a:1/kvn_plum${"x".repeat(39)}`,
])("no setting shows the secret in %s", (text) => {
  const all = Object.keys(SETTINGS).flatMap((name) =>
    ROLES.map((role) => `${name}: ${shownFor({ ...role, [name]: text })}`),
  );
  expect(all.filter((shown) => shown.includes("plum"))).toEqual([]);
});

test("etcd's user and password come from the first URL or from their settings", () => {
  const login = { CONTROLLER_STORE_USER: "kv", CONTROLLER_STORE_PASSWORD: "a@b #c" };
  const inUrl = { CONTROLLER_STORE: "http://kv:a%40b%20%23c@e1:2379" };
  for (const env of [login, inUrl]) {
    expect(readSettings({ env: { ...ETCD, ...env } }).settings).toMatchObject({
      etcd: { endpoints: ["http://e1:2379"], user: "kv", password: "a@b #c" },
    });
  }
  for (const env of [{ CONTROLLER_STORE_USER: "kv" }, { ...login, ...inUrl }]) {
    expect(shownFor({ ...ETCD, ...env })).toContain("one user and one password");
  }
});
