/** Tab completion in real shells: types a line and Tab at a terminal, and reads the line back. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Subprocess } from "bun";
import { commandLine } from "../support/in-process/command-line.ts";
import { runKvnode } from "../support/processes/kvnode-process.ts";
import { has } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { waitUntil } from "../support/runner/wait-until.ts";

const newDirectory = temporaryDirectories();

/** In each shell, Ctrl-T prints the line between markers and clears it. */
const BASH_KEY = `show() { echo "<<$READLINE_LINE>>"; READLINE_LINE=; }; bind -x '"\\C-t": show'`;
const ZSH_KEY = `show() { print -r "<<$BUFFER>>"; BUFFER=; }; zle -N show; bindkey -e '^T' show`;
const SHELLS = [
  ["bash", "with eval", `eval "$(cat .script/_kvnode)"; ${BASH_KEY}`],
  ["zsh", "with eval", `autoload compinit; compinit -uD; eval "$(<.script/_kvnode)"; ${ZSH_KEY}`],
  ["zsh", "from $fpath", `fpath+=$PWD/.script; autoload compinit; compinit -uD; ${ZSH_KEY}`],
] as const;

const LINES = [
  ["prom", "promote"],
  ["member rep", "member replace"],
  ["help cert", "help certificates"],
  ["member add db4:5000 --read", "member add db4:5000 --read-only"],
  ["serve --write-q", "serve --write-quorum"],
  ["get k --level lin", "get k --level linearizable"],
  ["get k --level=lin", "get k --level=linearizable"],
  ["serve --role fol", "serve --role follower"],
  ["token create a --role adm", "token create a --role admin"],
  ["cluster --log-level sil", "cluster --log-level silent"],
  ["completion z", "completion zsh"],
  ["status --ca mon", "status --ca monday\\ 1.kvbackup"],
  [
    "restore --node http://db1:5000 --json mon",
    "restore --node http://db1:5000 --json monday\\ 1.kvbackup",
  ],
  ["serve --data-dir mo", "serve --data-dir more/"],
  ["lock job -- mktem", "lock job -- mktemp"],
  ["lock job -- cat mon", "lock job -- cat monday\\ 1.kvbackup"],
  // Keys are not files, and the help hides this flag.
  ["get mon", "get mon"],
  ["serve --peer-secret", "serve --peer-secret-file"],
];

for (const [shell, how, setUp] of SHELLS) {
  describe.if(has(shell))(`${shell}, ${how}`, () => {
    let child: Subprocess;
    let output = "";

    async function type(keys: string, pattern: RegExp): Promise<string> {
      output = "";
      child.terminal?.write(keys);
      await waitUntil(() => pattern.test(output), { what: `${shell} to answer ${keys}` });
      return pattern.exec(output)?.[1] ?? "";
    }

    const complete = async (line: string) => {
      return (await type(`kvnode ${line}\t\x14`, /<<kvnode (.*)>>/)).trimEnd().replace(/=$/, "");
    };

    beforeAll(async () => {
      const cwd = newDirectory();
      for (const name of [".script", "more"]) mkdirSync(join(cwd, name));
      writeFileSync(join(cwd, "monday 1.kvbackup"), "");
      writeFileSync(join(cwd, ".script/_kvnode"), (await runKvnode(["completion", shell])).stdout);
      // The prompt appears only once the line editor reads the keys.
      writeFileSync(join(cwd, ".script/setup"), `${setUp}; PS1='ready> '`);
      child = Bun.spawn(shell === "bash" ? ["bash", "--norc", "-i"] : ["zsh", "-f", "-i"], {
        cwd,
        env: { PATH: "/usr/bin:/bin", HOME: cwd, TERM: "xterm" },
        terminal: {
          cols: 200,
          data(_, bytes) {
            output += Buffer.from(bytes).toString();
          },
        },
      });
      await type(". .script/setup\n", /ready> /);
    });

    afterAll(async () => {
      child.kill("SIGKILL");
      await child.exited;
      child.terminal?.close();
    });

    test.each(LINES)("completes kvnode %s", async (typed, completed) => {
      expect(await complete(typed)).toBe(completed);
    });

    test("completes a flag of every command", async () => {
      for (const command of commandLine().commands) {
        expect(await complete(`${command.name()} --hel`)).toBe(`${command.name()} --help`);
      }
    });
  });
}
