/** The completion script for zsh. It works with `eval`, and as a file `_kvnode` in `$fpath`. */
import type { CommandWords, Flag, Value } from "./commands.ts";

const REGISTER = `
if [[ $funcstack[1] == _kvnode ]]; then
  _kvnode "$@"
else
  compdef _kvnode kvnode
fi`;

/** Returns the whole script. */
export function zshScript(commands: readonly CommandWords[]): string {
  return ["#compdef kvnode", ...commands.map(functionOf), REGISTER].join("\n");
}

function functionOf({ path, subcommands, flags, args, runsProgram }: CommandWords): string {
  const name = `_${path.join("_")}`;
  const specs = [...flags.map(flagSpec), ...args.map((value) => `:${valueSpec(value)}`)];
  if (runsProgram) specs.push("*:::command:_normal");
  if (subcommands.length > 0) specs.push(":command:->name", "*::argument:->rest");
  const call = ["_arguments -S", ...specs.map(quote)].join(" \\\n    ");
  if (subcommands.length === 0) return `${name}() {\n  ${call}\n}`;
  const entries = subcommands.map((each) => quote(`${each.name}:${each.summary}`));
  return `${name}() {
  local context state state_descr line
  local -A opt_args
  local -a subcommands=(
    ${entries.join("\n    ")}
  )
  ${call} && return
  case $state in
    name) _describe command subcommands ;;
    rest) (( $+functions[${name}_$words[1]] )) && ${name}_$words[1] ;;
  esac
}`;
}

/** The `*` keeps a flag on offer after its first use, because some can be repeated. */
function flagSpec({ name, summary, value }: Flag): string {
  const text = `[${summary.replace(/[[\]\\]/g, "\\$&")}]`;
  return value === undefined ? name + text : `*${name}=${text}:${valueSpec(value)}`;
}

function valueSpec({ name, choices }: Value): string {
  const action = { file: "_files", directory: "_files -/", command: "_cmdstring" }[name] ?? "( )";
  return `${name}:${choices === undefined ? action : `(${choices.join(" ")})`}`;
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
