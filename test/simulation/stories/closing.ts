/**
 * The last sentence of a story: what a client reads, and which unacknowledged writes were dropped.
 */
import type { NodeState } from "../../../src/console/stories/story.ts";
import { found, stateText } from "./client-words.ts";
import { ABSENT, type Answer, type Question } from "./events.ts";
import { listOf } from "./names.ts";

export class Closing {
  readonly #questions: Question[] = [];
  readonly #answered: { readonly question: Question; readonly answer: Answer }[] = [];
  readonly #outcomes = new Map<string, Answer["outcome"]>();

  asked(question: Question): void {
    this.#questions.push(question);
  }

  answered(question: Question, answer: Answer): void {
    this.#outcomes.set(question.id, answer.outcome);
    this.#answered.push({ question, answer });
  }

  /** Contrasts the last read's result with what the client had been told before. */
  staleText(): string {
    const reads = this.#answered.filter(({ question }) => {
      return question.parts.every(({ does }) => does === "read");
    });
    const [read] = reads.slice(-1);
    const [part] = read?.question.parts ?? [];
    if (read === undefined || part === undefined) {
      return "The responses to the clients contradict each other.";
    }
    const told = found(part.key, read.answer.found[0] ?? ABSENT);
    const known = this.#answered.slice(0, this.#answered.indexOf(read)).flatMap((earlier) => {
      const { parts, condition } = earlier.question;
      const { outcome, found: values } = earlier.answer;
      const written = parts.find(({ key, does }) => key === part.key && does === "write");
      if (written !== undefined && outcome === "ok") return found(part.key, written.value);
      const isAbout = condition?.key === part.key || parts[0]?.key === part.key;
      return isAbout && outcome !== "unknown" ? found(part.key, values[0] ?? ABSENT) : [];
    });
    const before = known.at(-1) ?? "";
    return `The client was told that ${before}, but a later read found that ${told}.`;
  }

  /** For a read, the last acknowledged write of its key, if no running node has that value. */
  lostWrite({ parts }: Question, nodes: readonly NodeState[]): string | undefined {
    const { key = "" } = parts.find(({ does }) => does === "read") ?? {};
    const acknowledged = this.#answered.filter(({ answer }) => answer.outcome === "ok");
    const write = acknowledged
      .flatMap(({ question }) => question.parts)
      .findLast((part) => part.key === key && part.does === "write");
    const isHeld = nodes.some(({ role, shows }) => role !== "down" && shows[key] === write?.value);
    return write === undefined || isHeld ? undefined : stateText(key, write.value);
  }

  /** The final values as the end of a sentence, or "" if there are none. */
  text(values: Readonly<Record<string, string>>): string {
    const parts = this.#questions.flatMap((question) => question.parts);
    const keys = [...new Set(parts.map(({ key }) => key))].filter((key) => key in values);
    if (keys.length === 0) {
      return "";
    }
    const finds = listOf(keys.map((key) => found(key, values[key] ?? ABSENT)));
    const gone = keys.flatMap((key) => this.#goneAt(key, values[key] ?? ABSENT));
    return `: a final read finds that ${finds}${goneText(gone)}`;
  }

  /** Returns the last write to this key if it was never acknowledged and did not take effect. */
  #goneAt(key: string, value: string): string[] {
    const writes = this.#questions.flatMap(({ id, parts }) => {
      const outcome = this.#outcomes.get(id);
      const isDone = outcome !== "refused" && outcome !== "failed";
      return parts
        .filter((part) => part.key === key && part.does !== "read" && isDone)
        .map((part) => ({ part, outcome }));
    });
    const last = writes.at(-1);
    const isGone = last?.part.does === "write" && last.part.value !== value;
    return isGone && last.outcome !== "ok" ? [`${key} = ${last.part.value}`] : [];
  }
}

function goneText(writes: readonly string[]): string {
  switch (writes.length) {
    case 0:
      return "";
    case 1:
      return ` (${writes[0]} was dropped, but it was never acknowledged)`;
    default:
      return ` (${listOf(writes)} were dropped, but they were never acknowledged)`;
  }
}
