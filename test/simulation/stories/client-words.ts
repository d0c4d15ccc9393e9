/** Describes clients' requests and responses in words. */
import type { Tone } from "../../../src/console/stories/story.ts";
import { ABSENT, type Answer, type Part, type Question } from "./events.ts";
import { listOf } from "./names.ts";

/** For example, `k0 = w0` or `no k0`. */
export function stateText(key: string, value: string): string {
  return value === ABSENT ? `no ${key}` : `${key} = ${value}`;
}

/** For example, `k0 is w0` or `k0 does not exist`. */
export function found(key: string, value: string): string {
  return `${key} ${value === ABSENT ? "does not exist" : `is ${value}`}`;
}

/** Abbreviates a list to fit an arrow's label. */
export function shortList(items: readonly string[]): string {
  const keys = items.map((item) => item.replace(/ (=|deleted).*$/, ""));
  const told = keys.length > 4 ? [...keys.slice(0, 3), "…"] : keys;
  return (items.length > 2 ? told : items).join(", ");
}

const VERBS = {
  read: "reads",
  write: "writes",
  delete: "deletes",
  add: "adds",
  append: "appends",
} as const;

function partText({ does, key, value }: Part): string {
  if (does === "add" || does === "append") return `${value} to ${key}`;
  return does === "write" ? `${key} = ${value}` : key;
}

/**
 * For example, `reads tc and writes ta = first and tb = first in one batch, if tc does not exist`.
 */
function questionText({ parts, condition, atLeast }: Question): string {
  const kinds = [...new Set(parts.map(({ does }) => does))];
  const said = kinds.map((kind) => {
    return `${VERBS[kind]} ${listOf(parts.filter(({ does }) => does === kind).map(partText))}`;
  });
  const batch = parts.length > 1 ? " in one batch" : "";
  const only = condition ? `, if ${found(condition.key, condition.value)}` : "";
  const newness = atLeast === undefined ? "" : `, asking for ${atLeast} or newer,`;
  return `${listOf(said)}${batch}${only}${newness}`;
}

/** Describes consecutive requests to one node. */
export function askedText(questions: readonly Question[], where: string): string {
  const phrases: string[] = [];
  let plain: string[] = [];
  const endPlain = () => {
    if (plain.length > 0) phrases.push(`writes ${listOf(plain)}`);
    plain = [];
  };
  for (const question of questions) {
    const [part, ...others] = question.parts;
    if (part?.does === "write" && others.length === 0 && question.condition === undefined) {
      plain.push(partText(part));
    } else {
      endPlain();
      phrases.push(questionText(question));
    }
  }
  endPlain();
  const what = phrases.join(", and then ");
  const comma = what.includes(" if ") || phrases.length > 1 ? "," : "";
  return `A client ${what}${comma} on ${where}`;
}

export function askedLabel({ parts, condition, atLeast }: Question): string {
  const items = parts.map(({ does, key, value }) => {
    const least = atLeast === undefined ? "" : ` ≥ ${atLeast}`;
    const text = { read: `${key}${least}?`, write: `${key} = ${value}`, delete: `${key} deleted` };
    return does === "add" || does === "append" ? `${key} + ${value}` : text[does];
  });
  const only = condition ? `if ${stateText(condition.key, condition.value)}: ` : "";
  return `${only}${shortList(items)}`;
}

export interface ResponseWords {
  readonly label: string;
  readonly text: string;
  readonly tone: Tone;
}

export function responseWords({ parts, condition }: Question, answer: Answer): ResponseWords {
  switch (answer.outcome) {
    case "refused":
      return { label: "refused", text: "The client's request is refused.", tone: "plain" };
    case "unknown": {
      const [part] = parts;
      const what = part?.does === "write" && parts.length === 1 ? partText(part) : "its request";
      const text = `The client is told that the outcome of ${what} is unknown.`;
      const isRead = parts.every(({ does }) => does === "read");
      return {
        label: "unknown",
        text: isRead ? "The read fails instead of returning a value." : text,
        tone: "plain",
      };
    }
    case "failed": {
      const { key, value } = { key: condition?.key ?? "", value: answer.found[0] ?? ABSENT };
      const text = `The precondition fails, and the client is told that ${found(key, value)}.`;
      return { label: `failed: ${stateText(key, value)}`, text, tone: "plain" };
    }
    default:
      return doneWords(parts, answer.found);
  }
}

function doneWords(parts: readonly Part[], values: readonly string[]): ResponseWords {
  const read = parts.flatMap(({ does, key }, index) => {
    return does === "read" ? [{ key, value: values[index] ?? ABSENT }] : [];
  });
  if (read.length < parts.length) {
    const text = "The client's write is now acknowledged.";
    return { label: "ok", text, tone: "good" };
  }
  const label = shortList(read.map(({ key, value }) => stateText(key, value)));
  const what = listOf(read.map(({ key, value }) => found(key, value)));
  return { label, text: `The response says that ${what}.`, tone: "good" };
}
