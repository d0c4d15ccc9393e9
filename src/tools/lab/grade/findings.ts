/** Collects the results of all rounds. A failure outweighs a doubt, and a doubt a pass. */
import { printNote } from "../../cli/io/output.ts";
import texts from "./checks.json";
import type { Exchange } from "./exchange.ts";

type Name = keyof typeof texts.checks;
type Lesson = keyof typeof texts.lessons;
type Taught = Partial<(typeof texts.lessons)[Lesson]>;
type Result = "pass" | "fail" | "undecided";
type Finding = { result: Result; summary: string; evidence?: string[]; lesson?: Lesson };

/** What `--json` prints. */
export type Grade = ReturnType<Findings["toGrade"]>;

export class Findings {
  readonly #found = new Map<string, Finding>();
  readonly #assumptions = new Set<string>();
  readonly notes: string[] = [];
  #interruption: string | undefined;
  readonly latency: Record<"quorum" | "writes" | "meanMs" | "theoryMs", number>[] = [];
  /** The quorum of the current round. */
  quorum = 0;

  assume(text: string): void {
    if (!this.#assumptions.has(text)) printNote(`Assumed: ${text}`);
    this.#assumptions.add(text);
  }

  resultOf(name: Name): Result | undefined {
    return this.#found.get(name)?.result;
  }

  blames(lesson: Lesson): boolean {
    return this.#found.values().some((finding) => finding.lesson === lesson);
  }

  pass(name: Name): void {
    this.#found.getOrInsert(name, { result: "pass", summary: texts.checks[name].passes });
  }

  doubt(name: Name, summary: string): void {
    if (this.resultOf(name) !== "fail") this.#found.set(name, { result: "undecided", summary });
  }

  fail(name: Name, what: string, proof: readonly Exchange[], lesson: Lesson = name): void {
    if (this.#found.get(name)?.lesson === lesson) return;
    const summary = `At quorum ${this.quorum}, ${what}.`;
    const evidence = proof.map(({ shown }) => shown);
    this.#found.set(name, { result: "fail", summary, evidence, lesson });
  }

  /** Records why a round ended early. Without an essential round, its checks can't pass. */
  interrupt(quorums: readonly number[], reason: string, isEssential: boolean): void {
    const which = quorums[1] ? `Quorums ${quorums.join(", ")} were` : `Quorum ${quorums[0]} was`;
    this.notes.push(`${which} not fully tested. ${reason}`);
    if (!isEssential) return;
    this.#interruption ??= `Quorum ${this.quorum} ended early. See the note beside the verdict.`;
    const perRound = ["delivery", "quorum", "early-answer"] as const;
    for (const name of perRound) this.doubt(name, this.#interruption);
  }

  toGrade(playground: string) {
    const checks = Object.entries(texts.checks).map(([name, { required, needs }]) => {
      const found = this.#found.get(name);
      const { result = "undecided", evidence = [], lesson } = found ?? {};
      const summary = found?.summary ?? this.#interruption ?? `Needs ${needs}.`;
      const taught: Taught = lesson ? texts.lessons[lesson] : {};
      const link = taught.link?.startsWith("#") ? playground + taught.link : taught.link;
      return { name, result, required, summary, evidence, ...taught, link };
    });
    const latency = this.latency.toSorted((one, other) => one.quorum - other.quorum);
    return { checks, assumptions: [...this.#assumptions], notes: this.notes, latency };
  }
}

export function verdictOf({ checks }: Grade) {
  const sentence = (lead: string, result: Result, required = true) => {
    const found = checks.filter((check) => check.result === result && check.required === required);
    return found.length > 0 ? ` ${lead}: ${found.map(({ name }) => name).join(", ")}.` : "";
  };
  const failed = sentence("Required checks that fail", "fail");
  const open = sentence("Undecided", "undecided");
  const rest = open + sentence("Optional checks that fail", "fail", false);
  if (failed) return { tone: "broken", text: `Not passed.${failed}${rest}` };
  if (open) return { tone: "open", text: `No required check fails.${rest}` };
  return { tone: "kept", text: `All required checks pass.${rest}` };
}
