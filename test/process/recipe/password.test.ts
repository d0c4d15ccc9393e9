/** Follows "Three machines" in docs/operate/deploy.md word by word, with real nodes. */
import { afterEach, expect, test } from "bun:test";
import { call } from "../../support/http/call.ts";
import { untilReady } from "../../support/http/until-answer.ts";
import { temporaryDirectories } from "../../support/runner/temporary-directory.ts";
import { commandsUnder, Machines } from "./machines.ts";

const newDirectory = temporaryDirectories();

let machines: Machines | undefined;
afterEach(() => machines?.end());

test("the documented deployment serves only clients that know its password", async () => {
  machines = new Machines(newDirectory(), ["db1:5000", "db2:5000", "db3:5000"]);
  const [credentials = [], install = [], check = []] = commandsUnder("Three machines");
  await machines.run(credentials);
  for (const name of machines.names) await machines.run(install, name);
  for (const name of machines.names) await untilReady(machines.urlOf(name));
  expect(await machines.run(check)).toContain("synced");
  expect((await call("GET", `${machines.urlOf("db1")}/kv/greeting`)).status).toBe(401);
});
