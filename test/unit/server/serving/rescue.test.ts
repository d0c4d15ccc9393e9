import { afterEach, describe, expect, mock, spyOn, test } from "bun:test";
import * as fs from "node:fs";
import * as os from "node:os";
import { dirname, join } from "node:path";
import { FilesLost } from "#core/contracts/interfaces/storage.ts";
import { Rescue } from "#server/serving/rescue.ts";
import { FAST_ROOT, temporaryDirectories } from "../../../support/runner/temporary-directory.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { recordedLog } from "../../../support/stand-ins/recorded-log.ts";

const newDirectory = temporaryDirectories(FAST_ROOT);
afterEach(() => mock.restore());

/** A node that has just lost its files. A write fails in the places that `full` lists. */
function lose() {
  const root = newDirectory();
  const [directory, temporary] = [join(root, "data"), join(root, "tmp")];
  for (const path of [directory, temporary]) fs.mkdirSync(path);
  spyOn(os, "tmpdir").mockReturnValue(temporary);
  const { logger, reasons } = recordedLog();
  const node = {
    loss: new FilesLost("Lost.") as FilesLost | undefined,
    bytes: 4,
    full: [] as string[],
    writes: 0,
  };
  function write(path: string) {
    node.writes += 1;
    fs.writeFileSync(path, "data");
    if (!node.full.includes(dirname(path))) return;
    throw Object.assign(new Error("full"), { code: "ENOSPC", syscall: "write" });
  }
  const start = () =>
    new Rescue({
      ...{ directory, nodeId: "db:1", logger },
      findLoss: () => node.loss,
      dataBytes: () => node.bytes,
      format: () => ({ suffix: ".test", write, howToLoad: () => "Load it." }),
    });
  const rescue = start();
  rescue.check();
  const files = () =>
    fs
      .readdirSync(root, { recursive: true, encoding: "utf8" })
      .filter((name) => name.includes("kvnode-rescued-"))
      .map((name) => join(root, name));
  function checkLater() {
    using _ = spyOn(performance, "now").mockReturnValue(performance.now() + 2_000);
    rescue.check();
  }
  const untilSaved = () => waitUntil(() => reasons("warn", "storage.rescued").length > 0);
  return {
    root,
    directory,
    temporary,
    node,
    rescue,
    start,
    files,
    reasons,
    checkLater,
    untilSaved,
  };
}

describe("a stop", () => {
  test("saves in the data directory, for its owner only, and the next start warns", async () => {
    const { rescue, directory, start, files, reasons } = lose();
    await rescue.finish();
    expect(files().map(dirname)).toEqual([directory]);
    expect(fs.statSync(files()[0]!).mode & 0o777).toBe(0o600);
    start().warnOfEarlier();
    expect(reasons("warn", "storage.rescue_found")).toEqual([expect.stringContaining("Load it.")]);
  });

  test.each(["missing", "full"])("saves above a directory that is %s", async (state) => {
    const { rescue, root, directory, node, files } = lose();
    if (state === "missing") fs.rmdirSync(directory);
    else node.full = [directory];
    await rescue.finish();
    expect(files().map(dirname)).toEqual([root]);
    expect(fs.existsSync(directory)).toBe(state === "full");
  });

  test.each([
    ["only the temporary directory has room", 1, "move that file to a safe place"],
    ["no place has room", 0, "(ENOSPC)"],
  ])("fails if %s", async (_, count, message) => {
    const { rescue, root, directory, temporary, node, files } = lose();
    node.full = [directory, root, ...(count === 0 ? [temporary] : [])];
    const failure = { exitCode: 1, message: expect.stringContaining(message) };
    await expect(rescue.finish()).rejects.toMatchObject(failure);
    expect(files()).toHaveLength(count);
  });

  test("that is killed during its save leaves a file that no start offers", async () => {
    const { rescue, start, files, reasons } = lose();
    await rescue.finish();
    fs.renameSync(files()[0]!, `${files()[0]}.incomplete`);
    start().warnOfEarlier();
    expect(reasons("warn", "storage.rescue_found")).toEqual([
      expect.stringContaining("can't be loaded"),
    ]);
  });
});

describe("a lasting loss", () => {
  test("is saved once, so that a kill during the stop loses nothing", async () => {
    const { rescue, node, files, checkLater, untilSaved } = lose();
    checkLater();
    await untilSaved();
    const saved = files();
    checkLater();
    await rescue.finish();
    expect([node.writes, files()]).toEqual([1, saved]);
  });

  test("is saved again at the stop if that file is gone", async () => {
    const { rescue, files, checkLater, untilSaved } = lose();
    checkLater();
    await untilSaved();
    fs.rmSync(files()[0]!);
    await rescue.finish();
    expect(files()).toHaveLength(1);
  });

  test("leaves scarce room to the operator until the stop", async () => {
    const { rescue, node, reasons, checkLater } = lose();
    node.bytes = 2 ** 50;
    checkLater();
    await waitUntil(() => reasons("error", "storage.rescue_failed").length > 0);
    expect(node.writes).toBe(0);
    await rescue.finish();
    expect(node.writes).toBe(1);
  });

  test.each([
    ["no file", false],
    ["the file that a client has asked for", true],
  ])("leaves %s once the files are back", async (_, isAsked) => {
    const { rescue, node, files, checkLater, untilSaved } = lose();
    checkLater();
    await (isAsked ? rescue.save() : untilSaved());
    node.loss = undefined;
    rescue.check();
    await rescue.finish();
    expect(files()).toHaveLength(Number(isAsked));
  });
});
