/** Runs the long run of `bench:soak` as a user does, with short days and few keys. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { parse } from "csv-parse/sync";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const makeDirectory = temporaryDirectories();
const ROOT = join(import.meta.dir, "../..");

test("weeks of sessions, counters, locks and faults lose nothing and stay flat", async () => {
  const out = makeDirectory();
  const args = "--only weeks --quick --keys 2000 --sessions 500 --day-ms 600 --failover-ms 1000";
  const command = Bun.$`${process.execPath} bench/main.ts soak ${args.split(" ")} --out ${out}`;
  const { exitCode, stderr } = await command.cwd(ROOT).quiet().nothrow();
  expect(exitCode, stderr.toString()).toBe(0);

  const read = async (name: string) =>
    parse<Record<string, string>>(await Bun.file(join(out, name)).text(), { columns: true });
  // Times are not checked, because other tests share the machine.
  const figures = await read("figures.csv");
  const mebibytes = (name: string) =>
    Number(figures.find(({ figure }) => figure?.startsWith(name))?.value);
  // The constants cover the runtime's heap and the commit log.
  expect(mebibytes("memory growth")).toBeLessThanOrEqual(24 + 0.05 * mebibytes("memory in week"));
  expect(mebibytes("disk growth")).toBeLessThanOrEqual(8 + 0.05 * mebibytes("disk in week"));
  const sizes = await read("sizes.csv");
  expect(sizes.filter(({ value }) => !(Number(value) > 0))).toEqual([]);
  expect(await Bun.file(join(out, "weeks-2000.png")).exists()).toBe(true);
});
