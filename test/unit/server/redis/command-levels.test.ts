/** A command with too low a level would be applied in part during a rolling upgrade. */
import { expect, test } from "bun:test";
import { FEATURE_LEVEL_MAX, FEATURE_LEVEL_MIN } from "#core/contracts/protocol/protocol.ts";
import { checkLevel } from "#server/redis/commands/table/level.ts";
import { COMMANDS, commandOf, PARENTS } from "#server/redis/commands/table/table.ts";
import type { NodeSession } from "#server/redis/session/client.ts";
import { RELEASED_COMMANDS, RELEASED_LEVEL } from "./released-commands.ts";

const ROWS = [...PARENTS, ...Object.entries(COMMANDS)];

test("the list of released commands is that of the previous release", () => {
  const advice =
    "Add the commands of the last release to released-commands.ts, and raise RELEASED_LEVEL.";
  expect(RELEASED_LEVEL, advice).toBe(FEATURE_LEVEL_MIN);
});

test("a command that the previous release lacks has the newest level", () => {
  const wrong = ROWS.filter(
    ([name, { level }]) => !RELEASED_COMMANDS.has(name) && level !== FEATURE_LEVEL_MAX,
  );
  const advice =
    `Write "level: ${FEATURE_LEVEL_MAX}" in the rows of these commands. A leader of the previous ` +
    "release lacks them, and would apply the rest of their MULTI.";
  expect(
    wrong.map(([name]) => name),
    advice,
  ).toEqual([]);
});

test("a command of the previous release keeps working during an upgrade", () => {
  const working = ROWS.filter(([, { level }]) => level <= FEATURE_LEVEL_MIN).map(([name]) => name);
  const advice = "Restore the rows of these commands, with the level that they had.";
  expect([...RELEASED_COMMANDS.difference(new Set(working))], advice).toEqual([]);
});

test("a command is refused as unknown until the group has its level", () => {
  const command = { ...commandOf(["GET", "key"]), level: FEATURE_LEVEL_MAX };
  const checkAt = (featureLevel: number) => () =>
    checkLevel(command, { server: { peers: { featureLevel } } } as NodeSession);
  const message = expect.stringMatching(/^unknown command 'GET', /);
  expect(checkAt(FEATURE_LEVEL_MIN)).toThrow(
    expect.objectContaining({ code: "upgrade_first", message }),
  );
  expect(checkAt(FEATURE_LEVEL_MAX)).not.toThrow();
});
