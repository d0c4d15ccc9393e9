/** `kvnode token`: makes, lists and revokes the tokens of a tokens file. */
import { type Command, InvalidArgumentError, Option } from "commander";
import { CommandError, EXIT } from "../base/exit-code.ts";
import {
  createToken,
  formatTokenLine,
  hashOfToken,
  TOKEN_ROLES,
  type TokenRole,
} from "../security/tokens-file.ts";
import { firstGiven, pathOf } from "./access/credentials.ts";
import { addExamples } from "./client-options.ts";
import { printJson, printLine, printNote, printTable, showKey } from "./output.ts";
import { editTokens, readTokens } from "./token/edit-tokens.ts";

interface FileOptions {
  readonly file?: string;
}

interface CreateOptions extends FileOptions {
  readonly role: TokenRole;
  readonly prefix?: string;
}

/** Adds the command to the program. */
export function addToken(program: Command): void {
  const token = program
    .command("token")
    .summary("make, list and revoke tokens")
    .description("Changes a tokens file on this machine; nodes that read it follow in a second.");
  token
    .command("create")
    .description("print a new token, once, and add its hash to the file")
    .argument("<name>", "whose it is, for logs and for revoking it", parseName)
    .addOption(
      new Option("--role <role>", "what it may do").choices(TOKEN_ROLES).makeOptionMandatory(),
    )
    .option("--prefix <text>", "only for keys that begin so (default: all keys)", parsePrefix)
    .action(create);
  token
    .command("list")
    .description("show names, roles and prefixes")
    .option("--json", "print JSON for programs")
    .action(list);
  token
    .command("revoke")
    .description("take a token out of the file")
    .argument("<name>", "as kvnode token list shows it", parseName)
    .action(revoke);
  for (const each of token.commands) each.option("--file <file>", "the file (env: TOKENS_FILE)");
  addExamples(token, [
    "kvnode token create shop --role write --prefix shop/ --file tokens",
    "kvnode token list --file tokens",
    "kvnode token revoke shop --file tokens",
  ]);
}

async function create(name: string, options: CreateOptions): Promise<void> {
  const { role, prefix = "" } = options;
  const path = fileOf(options);
  const token = createToken();
  await editTokens(path, (text, tokens) => {
    if (tokens.some((each) => each.name === name)) {
      throw new CommandError(`There is a token ${name}: revoke it, or take another name.`, EXIT.no);
    }
    const end = text.includes("\r\n") ? "\r\n" : "\n";
    const line = formatTokenLine({ name, role, prefix, hash: hashOfToken(token) });
    return `${text}${text.endsWith("\n") ? "" : end}${line}${end}`;
  });
  printLine(token);
  printNote(`The token ${name} is shown only this once; ${path} has its hash.`);
}

function list(options: FileOptions & { readonly json?: boolean }): void {
  const tokens = readTokens(fileOf(options)).map(({ hash: _, ...shown }) => shown);
  const rows = tokens.map(({ name, role, prefix }) => [name, role, showKey(prefix || "*")]);
  if (options.json) printJson({ tokens });
  else printTable(["NAME", "ROLE", "PREFIX"], rows);
}

async function revoke(name: string, options: FileOptions): Promise<void> {
  const path = fileOf(options);
  await editTokens(path, (text, tokens) => {
    if (!tokens.some((each) => each.name === name)) {
      throw new CommandError(`${path} has no token ${name}: see kvnode token list.`, EXIT.no);
    }
    const lines = text.split(/(?<=\n|\r(?!\n))/);
    return lines.filter((line) => line.trim().split(/\s/)[0] !== name).join("");
  });
  printNote(`The token ${name} is revoked in ${path}; give every node that file.`);
}

function fileOf({ file }: FileOptions): string {
  const given = firstGiven({ "--file": file, TOKENS_FILE: process.env.TOKENS_FILE });
  if (given !== undefined) return pathOf(given);
  throw new CommandError("Name the tokens file by --file or TOKENS_FILE.", EXIT.usage);
}

function parseName(text: string): string {
  if (/^kvn_.{43}$/.test(text)) throw new InvalidArgumentError("Give its name, not the token.");
  if (/^[\w.-]{1,64}$/.test(text)) return text;
  throw new InvalidArgumentError("Allowed are 1 to 64 letters, digits, dots, - and _.");
}

/** An empty one is mostly a variable that nobody has set, and would open all keys. */
function parsePrefix(text: string): string {
  if (text !== "" && !text.endsWith("*")) return text;
  throw new InvalidArgumentError("Write it as app/, without a star; for all keys leave it out.");
}
