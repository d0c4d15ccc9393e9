/** A command with too low a level would be applied in part during a rolling upgrade. */
import { describe, expect, test } from "bun:test";
import { FEATURE_LEVEL_MAX, FEATURE_LEVEL_MIN } from "#core/contracts/protocol/protocol.ts";
import { checkLevel } from "#server/redis/commands/table/level.ts";
import { COMMANDS, commandOf, PARENTS } from "#server/redis/commands/table/table.ts";
import type { NodeSession } from "#server/redis/session/client.ts";
import { RELEASES, type Version } from "../../../../bench/guard/releases.ts";
import { LEVELS } from "../../../upgrade/releases.ts";
import { RELEASED_COMMANDS } from "./released-commands.ts";

const ROWS = [...PARENTS, ...Object.entries(COMMANDS)];

/** The releases that can run beside this build, oldest first. */
const PEERS = (Object.keys(RELEASES) as Version[]).filter((it) => LEVELS[it] >= FEATURE_LEVEL_MIN);

function commandsIn(release: Version): Set<string> {
  const lists = Object.values(RELEASED_COMMANDS).slice(0, PEERS.indexOf(release) + 1);
  return new Set(lists.join(" ").match(/\S+/g));
}

test("the commands of every release that can run beside this build are listed", () => {
  const advice = "Add the commands of the last release to released-commands.ts.";
  expect(Object.keys(RELEASED_COMMANDS), advice).toEqual(PEERS);
});

describe.each(PEERS)("beside a node of %s", (release) => {
  const released = commandsIn(release);
  const rows = ROWS.filter(([, { level }]) => level <= LEVELS[release]);
  const working = new Set(rows.map(([name]) => name));

  test("a command that the node lacks is refused", () => {
    const advice =
      `Give these commands a level above ${LEVELS[release]}; see docs/develop/releasing.md. ` +
      `A leader of ${release} lacks them, and would apply the rest of their MULTI.`;
    expect([...working.difference(released)], advice).toEqual([]);
  });

  test("a command that the node has keeps working", () => {
    const advice = "Restore the rows of these commands, with the level that they had.";
    expect([...released.difference(working)], advice).toEqual([]);
  });
});

test("no command has a level that no group can reach", () => {
  const unreachable = ROWS.filter(([, { level }]) => level > FEATURE_LEVEL_MAX);
  const advice = "Raise FEATURE_LEVEL_MAX as docs/develop/releasing.md describes.";
  expect(
    unreachable.map(([name]) => name),
    advice,
  ).toEqual([]);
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
