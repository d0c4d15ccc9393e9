/** How long `kvnode member add` waits for a node that is catching up. */
import { expect, onTestFinished, spyOn, test } from "bun:test";
import { add } from "#tools/cli/member/changes.ts";
import { serveLocally } from "../../../support/stand-ins/local-server.ts";

const ADDRESS = "http://db4:5000";
const STEP_MS = 20_000;

/** Each response has the next progress, and comes 20 s later. After the last, the node is up. */
async function addWith(progresses: readonly object[]): Promise<string> {
  let nowMs = 0;
  const left = [...progresses];
  let hasJoined = false;
  const server = serveLocally(({ method }) => {
    const progress = hasJoined ? left.shift() : { progress: 0 };
    hasJoined ||= method === "POST";
    nowMs += STEP_MS;
    const own =
      progress === undefined
        ? { role: "voter", state: "up" }
        : { role: "learner", state: "catching up", ...progress };
    const members = [{ name: "db4", address: ADDRESS, ...own }];
    return Response.json({ members, address: ADDRESS, changed: true, writeQuorum: 1 });
  });
  onTestFinished(() => server.stop(true));
  using _clock = spyOn(performance, "now").mockImplementation(() => nowMs);
  using _stdout = spyOn(process.stdout, "write").mockReturnValue(true);
  using _stderr = spyOn(process.stderr, "write").mockReturnValue(true);
  const options = { node: [server.url.origin], timeout: 30_000, wait: 3 * STEP_MS };
  return await add(ADDRESS, options).then(() => "added", String);
}

const repeated = (progress: object, steps: number) => Array<object>(steps).fill(progress);
const storing = (stored: number) => ({ progress: 0.99, stored });

test("storing a large copy may take longer than --wait", async () => {
  expect(await addWith([0, 0.2, 0.4, 0.6, 0.8, 0.1, 0.5, 0.9].map(storing))).toBe("added");
});

test.each([
  ["while it copies", repeated({ progress: 0.5 }, 5)],
  ["while it stores", repeated(storing(0.5), 5)],
])("the command gives up on a node that is stuck %s", async (_, progresses) => {
  expect(await addWith(progresses)).toContain("has made no progress for 1 min");
});
