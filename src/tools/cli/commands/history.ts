/** `kvnode history`: lists the versions of a key in an archive. */
import type { Command } from "commander";
import { bytesOfKey, keyFromBase64, keyFromBytes } from "#base/encoding/binary-keys.ts";
import { type CollectionType, describeCollection } from "#base/keyspace/collection-types.ts";
import { CommandError, UsageError } from "#base/process/exit-code.ts";
import { kvnode } from "#base/text/terms.ts";
import { memberToJson } from "#core/entries/collections/member-json.ts";
import { Archive } from "../archive/archive.ts";
import { showTime } from "../archive/times.ts";
import { count, onClosedOutput, printable, printLines } from "../io/output.ts";
import { explainTemporary } from "../io/temporary-files.ts";
import { addDatabaseOption, selectedDatabase } from "../nodes/database.ts";
import {
  addExamples,
  type KeyOptions,
  keyEncodingOption,
  parseCount,
} from "../options/client-options.ts";
import type { Ending, EndingMember } from "../transfer/backup-format.ts";
import { historyOf, type KeyVersion } from "../undo/history.ts";
import { withProgress } from "../undo/progress.ts";
import { showName } from "../undo/sums.ts";

interface Options extends Pick<KeyOptions, "json" | "keyEncoding"> {
  readonly limit: number;
}

const CHARACTERS_SHOWN = 200;

export function addHistory(program: Command): void {
  const command = program
    .command("history")
    .summary("list the versions of a key in an archive")
    .description(
      "Lists the versions of a key in an archive, oldest first, and needs no node. For a " +
        "collection, it shows the members that each version has added, changed and removed. " +
        `The times can be passed to ${kvnode("undo")}.`,
    )
    .argument("<directory>", "the archive of backup --follow: a directory, or s3://bucket/prefix")
    .argument("<key>", "the key (put -- before a key that starts with -)")
    .option(
      "--limit <count>",
      "the most added, changed and removed members to list for a version",
      parseCount(0, 1_000_000),
      100,
    )
    .addOption(keyEncodingOption())
    .option("--json", "print a line of JSON for each version, with whole values")
    .action(history);
  addExamples(addDatabaseOption(command), [
    kvnode("history archive price:7"),
    kvnode("history s3://backups/shop cart:ada --db 3 --json"),
  ]);
}

async function history(place: string, typed: string, options: Options): Promise<void> {
  const key = options.keyEncoding ? keyFromBase64(typed) : keyFromBytes(bytesOfKey(typed));
  if (key === undefined) throw new UsageError("The key is not base64: omit --key-encoding.");
  const archive = await Archive.open(place);
  const db = selectedDatabase();
  const problems = new Set<string>();
  const all = () => archive.all(({ problem }) => problems.add(problem));
  const steps = () => withProgress(all(), "Searching the archive");
  onClosedOutput("stop");
  let isFound = false;
  try {
    for await (const it of historyOf(steps, { db, name: bytesOfKey(key), limit: options.limit })) {
      isFound = true;
      const lines = options.json ? [jsonOf(it)] : textOf(it);
      await printLines(options.json && !process.stdout.isTTY ? lines : lines.map(printable));
    }
  } catch (error) {
    throw explainTemporary(error);
  }
  if (problems.size > 0) {
    throw new UsageError(
      `${[...problems].join(", and ")}, so the versions up to the next base are not listed: ` +
        "put the original back from a copy.",
    );
  }
  if (isFound) return;
  const [from, to] = [archive.start, archive.end].map(({ mark }) => showTime(mark.at));
  throw new CommandError(
    `${place} has no version of ${showName(key)} in database ${db} from ${from} to ${to}.`,
  );
}

function expiresOf({ unixMs }: Ending): string | undefined {
  return typeof unixMs === "number" ? showTime(unixMs) : undefined;
}

function memberJson(type: CollectionType, member: EndingMember) {
  return { ...memberToJson(type, member), expires: expiresOf(member) };
}

function jsonOf({ atMs, afterMs, entry, version, members }: KeyVersion): string {
  const times = { at: showTime(atMs), after: afterMs && showTime(afterMs) };
  if (entry === undefined) return JSON.stringify({ ...times, deleted: true });
  const head = { ...times, version, expires: expiresOf(entry) };
  if (entry.collection === undefined || members === undefined) {
    // The value keeps its own text, because parsing would round large numbers.
    const value = `"${entry.raw ? "base64" : "value"}":${entry.value}`;
    return `${JSON.stringify(head).slice(0, -1)},${value}}`;
  }
  const { type, size } = entry.collection;
  const json = (member: EndingMember) => memberJson(type, member);
  return JSON.stringify({
    ...head,
    value: { type, size },
    added: members.added.map(json),
    changed: members.changed.map(({ from, to }) => ({ from: json(from), to: json(to) })),
    removed: members.removed.map(json),
    more: members.more || undefined,
  });
}

function textOf({ atMs, afterMs, entry, members }: KeyVersion): string[] {
  const expires = entry && expiresOf(entry);
  const notes = [
    expires && `  expires ${expires}`,
    afterMs && `  (in a gap since ${showTime(afterMs)})`,
  ];
  const head = (value: string) => `${showTime(atMs)}  ${value}${notes.filter(Boolean).join("")}`;
  if (entry === undefined) return [head("(deleted)")];
  if (entry.collection === undefined || members === undefined) {
    return [head(`${entry.raw ? "base64 " : ""}${shortened(entry.value ?? "")}`)];
  }
  const { type, size = 0 } = entry.collection;
  const show = (member: EndingMember) => shortened(JSON.stringify(memberJson(type, member)));
  return [
    head(`(${describeCollection(type, size)})`),
    ...members.added.map((member) => `  + ${show(member)}`),
    ...members.changed.map(({ from, to }) => `  ~ ${show(to)}  was ${show(from)}`),
    ...members.removed.map((member) => `  - ${show(member)}`),
    ...(members.more > 0 ? [`  and ${count(members.more, "more change")}: see --limit`] : []),
  ];
}

function shortened(text: string): string {
  if (text.length <= CHARACTERS_SHOWN) return text;
  return `${text.slice(0, CHARACTERS_SHOWN).toWellFormed()}…`;
}
