/** Reads from the commander program what a shell can complete. */
import type { Command, Option } from "commander";
import { flagOf as settingFlag } from "#server/config/flags.ts";
import { SETTINGS, settingNames } from "#server/config/table.ts";

/** What may be typed as an argument, or as the value of a flag. */
export interface Value {
  /** The placeholder in the help. `file`, `directory` and `command` select a kind of completion. */
  readonly name: string;
  readonly choices: readonly string[] | undefined;
}

export interface Flag {
  readonly name: string;
  readonly summary: string;
  /** Undefined if the flag takes no value. */
  readonly value: Value | undefined;
}

export interface CommandWords {
  /** Such as `["kvnode", "member", "add"]`. */
  readonly path: readonly string[];
  readonly subcommands: readonly { readonly name: string; readonly summary: string }[];
  readonly flags: readonly Flag[];
  readonly args: readonly Value[];
  /** Whether the arguments after `args` are another program's command line. */
  readonly runsProgram: boolean;
}

/** Returns the command and all commands below it, without what the help hides. */
export function describeCommands(command: Command, above: readonly string[] = []): CommandWords[] {
  const help = command.createHelp();
  const path = [...above, command.name()];
  const visible = help.visibleCommands(command);
  const subcommands = visible.map((each) => {
    return { name: each.name(), summary: summaryOf(help.subcommandDescription(each)) };
  });
  const args = command.registeredArguments.map((each) => {
    return { name: each.name(), choices: each.argChoices };
  });
  const runsProgram = args.at(-1)?.name === "command";
  const flags = help.visibleOptions(command).map(flagOf);
  const below = command.commands.filter((each) => visible.includes(each));
  const topic = { name: "topic", choices: below.map((each) => each.name()) };
  const helpWords = { subcommands: [], flags: [], args: [topic], runsProgram: false };
  return [
    { path, subcommands, flags, args: runsProgram ? args.slice(0, -1) : args, runsProgram },
    ...below.flatMap((each) => describeCommands(each, path)),
    // Commander adds `help` by itself.
    ...(visible.length > below.length ? [{ ...helpWords, path: [...path, "help"] }] : []),
  ];
}

function flagOf({ long, short, flags, description, argChoices }: Option): Flag {
  const name = /<(.+)>/.exec(flags)?.[1];
  const value = name === undefined ? undefined : { name, choices: argChoices ?? choicesOf(long) };
  return { name: long ?? short ?? "", summary: summaryOf(description), value };
}

/** Commander does not know a setting's choices, because the settings table validates them. */
function choicesOf(flag: string | undefined): readonly string[] | undefined {
  const name = settingNames().find((each) => settingFlag(each) === flag);
  const parse = name && SETTINGS[name].parse;
  return parse && "choices" in parse ? (parse.choices as readonly string[]) : undefined;
}

/** The first sentence without its parentheses, because a menu has one line for each entry. */
function summaryOf(description: string): string {
  const [sentence = ""] = description.replace(/ \((?:[^()]|\([^()]*\))*\)/g, "").split(/\.(?: |$)/);
  return sentence.replaceAll("`", "");
}
