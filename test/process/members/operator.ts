/** An operator who reads what nodes print, and runs the commands in it without changing a word. */
import { expect } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { call } from "../../support/http/call.ts";
import { KVNODE_COMMAND, runKvnode } from "../../support/processes/kvnode-process.ts";
import type { Env } from "../../support/processes/nodes.ts";
import { runShell } from "../../support/processes/shell.ts";
import { waitUntil } from "../../support/runner/wait-until.ts";
import { newDirectory } from "../../upgrade/deployments.ts";
import type { Fleet, Place } from "../../upgrade/fleet.ts";
import { replaceDirectory } from "./volumes.ts";

/** A command has arguments, unlike a mention of one. It ends with its clause or its line. */
const COMMAND = /kvnode (?:backup|import|member|promote|quorum) .*?(?=[,;.]\s|\.?$| \(reported)/gm;
/** The operator's working directory, which gets the backup, may be the one to empty. */
const TO_EMPTY = /backup and any lost-writes files outside .* with an empty (DATA_DIR|`dir`)/;

/** Resolves to the text once it matches. */
export function untilSaid(read: () => Promise<string>, words: string | RegExp): Promise<string> {
  const matches = async () => {
    const text = await read();
    expect(text).toMatch(words);
    return text;
  };
  return waitUntil(matches, { what: `the advice ${words}` });
}

/** Resolves to the reason in the node's /ready, once it matches. */
export function readyOf({ url }: Pick<Place, "url">, words: string | RegExp): Promise<string> {
  return untilSaid(async () => (await call("GET", `${url}/ready`)).body.reason ?? "", words);
}

/** Resolves to the notes that `kvnode status` prints, once they match. */
export function statusOf({ url }: Pick<Place, "url">, words: string | RegExp): Promise<string> {
  return untilSaid(async () => (await runKvnode(["status", "--node", url])).stderr, words);
}

export function commandsIn(advice: string): string[] {
  const commands = advice.match(COMMAND) ?? [];
  return [...new Set(commands.filter((command) => command.includes(" --")))];
}

/** Runs the commands in a new working directory, and resolves to the files that they have left. */
export async function run(commands: readonly string[], env: Env = {}): Promise<string[]> {
  expect(commands).not.toEqual([]);
  const cwd = newDirectory();
  const finished = await runShell(commands.join("\n"), { cwd, env });
  expect(finished, commands.join("\n")).toMatchObject({ code: 0 });
  return readdirSync(cwd).map((name) => join(cwd, name));
}

/** Runs the advice's commands. If it offers alternatives, `choice` has the words of the chosen. */
export function follow(advice: string, choice = "", env: Env = {}): Promise<string[]> {
  return run(
    commandsIn(advice).filter((command) => command.includes(choice)),
    env,
  );
}

/** Runs the advice's last backup of this node, and resolves to its file. */
export async function backUp(advice: string, { url }: Pick<Place, "url">, env: Env = {}) {
  const isOwn = (command: string) =>
    command.startsWith("kvnode backup") && command.split(" ").includes(url);
  const files = await run(commandsIn(advice).filter(isOwn).slice(-1), env);
  expect(files).toHaveLength(1);
  return files[0] as string;
}

/** Follows the advice to save a node's data and empty it. Resolves to the backup. */
export async function saveAndEmpty(fleet: Fleet, place: Place, advice: string, env: Env = {}) {
  expect(advice).toMatch(TO_EMPTY);
  const backup = await backUp(advice, place);
  await fleet.end(place);
  replaceDirectory(place);
  fleet.start(place, KVNODE_COMMAND, env);
  return backup;
}

/** The files of lost writes that the text names. */
export function savedFilesIn(text: string): string[] {
  return [...new Set(text.match(/\/\S+\/lost-writes-\d+(?:-[\da-f]+)?\.jsonl/g))];
}

/** Runs a command of the operator's own against this node. Places stand for their addresses. */
export async function command(at: Place, ...words: (string | Place)[]): Promise<void> {
  const args = words.map((word) => (typeof word === "string" ? word : word.url));
  expect(await runKvnode([...args, "--node", at.url])).toMatchObject({ code: 0 });
}
