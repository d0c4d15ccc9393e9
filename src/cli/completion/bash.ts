/**
 * The completion script for bash. It needs neither the bash-completion package nor a bash newer
 * than the 3.2 of macOS.
 */
import type { CommandWords, Value } from "./commands.ts";

/**
 * `_kvnode_spec` sets `spec` to the arguments of `compgen` for a command and a flag, an argument's
 * position, or `-` for the list of flags. It fails for a flag without a value.
 */
const COMPLETE = `
_kvnode() {
  local command=kvnode position=0 flag= ended= word spec=() match index
  local current=\${COMP_WORDS[COMP_CWORD]}
  for ((index = 1; index < COMP_CWORD; index++)); do
    word=\${COMP_WORDS[index]}
    # Bash splits --flag=value and host:port into three words.
    if [[ $word == [=:] ]]; then
      [[ $word == = && -n $flag ]] || flag=-rest
    elif [[ -n $flag ]]; then
      flag=
    elif [[ -z $ended && $word == -- ]]; then
      ended=1
    elif [[ -z $ended && $word == -?* ]]; then
      _kvnode_spec "$command/$word" && flag=$word
    elif ((position == 0)) && _kvnode_spec "$command $word/-"; then
      command="$command $word"
    else
      position=$((position + 1))
    fi
  done
  [[ $current == = ]] && current=
  if [[ -z $flag && -z $ended && $current == -* ]]; then flag=-; fi
  COMPREPLY=()
  _kvnode_spec "$command/\${flag:-$position}" || _kvnode_spec "$command/\${flag:-rest}"
  ((\${#spec[@]} > 0)) || return 0
  [[ \${spec[0]} == -[fd] ]] && compopt -o filenames 2>/dev/null
  while IFS= read -r match; do COMPREPLY+=("$match"); done < <(compgen "\${spec[@]}" -- "$current")
}
complete -F _kvnode kvnode`;

/** Returns the whole script. */
export function bashScript(commands: readonly CommandWords[]): string {
  const cases = commands.flatMap(casesOf).map(([key, spec]) => `    "${key}") spec=(${spec}) ;;`);
  return [
    '# Completion for kvnode. Load it with: eval "$(kvnode completion bash)"',
    "_kvnode_spec() {",
    "  case $1 in",
    ...cases,
    "    *) spec=(); return 1 ;;",
    "  esac",
    `}${COMPLETE}`,
  ].join("\n");
}

function casesOf({ path, subcommands, flags, args, runsProgram }: CommandWords): string[][] {
  const words = (items: readonly { name: string }[]) => wordsOf(items.map(({ name }) => name));
  const cases = [
    ["-", words(flags)],
    ...flags.flatMap(({ name, value }) => (value ? [[name, specOf(value)]] : [])),
    ...args.map((value, position) => [position, specOf(value)]),
    ...(subcommands.length > 0 ? [[0, words(subcommands)]] : []),
    ...(runsProgram ? [[args.length, "-c"]] : []),
    ...(runsProgram ? [["rest", "-f"]] : []),
  ];
  return cases.map(([key, spec]) => [`${path.join(" ")}/${key}`, String(spec)]);
}

function specOf({ name, choices }: Value): string {
  if (choices !== undefined) return wordsOf(choices);
  return { file: "-f", directory: "-d", command: "-c" }[name] ?? "";
}

function wordsOf(words: readonly string[]): string {
  return `-W "${words.join(" ")}"`;
}
