/**
 * What a node of a local cluster hears from the command that started it. The parent holds the other
 * end of the child's standard input: a line there says which of its links have faults, and its end
 * says that the parent has ended, however that came: the system closes it also after a SIGKILL.
 */
import type { LinkRule, OnLinkRules } from "../api/link-rules.ts";
import { writeLine } from "../base/log-output.ts";

/** Set for a child, which ends when its parent does. */
export const STOP_WITH_STDIN = "KVNODE_STOP_WITH_STDIN";

/** Set for a child whose links may get faults: the rules that hold from its start. */
export const LINK_RULES = "KVNODE_LINK_RULES";

/** What a child prints as soon as the rules that it was told hold. */
export const RULES_HOLD = "kvnode: these link rules hold";

export interface Parent {
  /** Undefined where links are left alone. */
  readonly onLinkRules: OnLinkRules | undefined;
  /** Lets go of the input, which would keep the process alive. */
  release(): void;
}

/** Calls `stop` once when the parent has ended; undefined in a process that has none. */
export function hearParent(stop: () => void): Parent | undefined {
  if (process.env[STOP_WITH_STDIN] !== "1") return undefined;
  let done = false;
  const first = process.env[LINK_RULES];
  let rules = toRules(first ?? "[]");
  let take: (rules: readonly LinkRule[]) => void = () => {};
  let rest = "";
  const hear = (text: string): void => {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      rules = toRules(line);
      take(rules);
      writeLine(RULES_HOLD);
    }
  };
  const stopOnce = (): void => {
    if (done) return;
    done = true;
    stop();
  };
  const { stdin } = process;
  stdin.setEncoding("utf8").on("data", hear);
  stdin.on("end", stopOnce).on("close", stopOnce).on("error", stopOnce).resume();
  const onLinkRules: OnLinkRules = (next) => {
    take = next;
    take(rules);
  };
  return {
    onLinkRules: first === undefined ? undefined : onLinkRules,
    release() {
      done = true;
      stdin.destroy();
    },
  };
}

function toRules(text: string): readonly LinkRule[] {
  return JSON.parse(text) as readonly LinkRule[];
}
