/** Builds the paths of keys, and converts values between form input and stored JSON. */
import { elementTexts, memberTexts } from "../base/json-text.ts";

/** How to interpret a typed value. `auto` works like `kvnode put`. */
export type TakenAs = "auto" | "text" | "json";

/** A value as JSON, or the reason why the input is invalid. */
export type TakenValue = { readonly json: string } | { readonly problem: string };

/** The path of a key under `base`, which is empty for the page's own node. */
export function pathOfKey(base: string, key: string, query = ""): string {
  // Browsers resolve dot segments before they send a path, even if the dots are escaped.
  if (key === "." || key === "..") return `${base}/kv/?key=${key}${query && `&${query}`}`;
  return `${base}/kv/${encodeURIComponent(key)}${query && `?${query}`}`;
}

/** Returns why a key is invalid, or undefined if it is valid. */
export function problemOfKey(key: string): string | undefined {
  if (key === "") return "Enter a key.";
  if (!key.isWellFormed()) return "The key is not valid Unicode.";
  return undefined;
}

/** Converts input to JSON. With `auto`, input that does not look like JSON becomes a string. */
export function takeValue(typed: string, as: TakenAs): TakenValue {
  if (as === "text") return { json: JSON.stringify(typed) };
  const problem = whyNotJson(typed);
  if (problem === undefined) return { json: typed.trim() };
  if (as === "json") return { problem: `Invalid JSON: ${problem}.` };
  if (/^\s*[[{"]/.test(typed)) {
    return {
      problem: `Invalid JSON (${problem}). Fix it, or choose the type “String”.`,
    };
  }
  return { json: JSON.stringify(typed) };
}

/** Describes what will be stored: `the number 7`, `the string “hello”`, `an object`. */
export function describeValue({ json }: { readonly json: string }): string {
  const first = json[0] ?? "";
  if (first === "{") return "an object";
  if (first === "[") return "an array";
  if (first === '"') {
    const text = JSON.parse(json) as string;
    return text === "" ? "an empty string" : `the string “${shorten(text, 40)}”`;
  }
  if (json === "true" || json === "false" || json === "null") return json;
  return `the number ${shorten(json, 40)}`;
}

/** Extracts the value from a response exactly as it was written. Raw bytes are shown as base64. */
export function valueIn(answerText: string): string {
  const members = memberTexts(answerText);
  const base64 = members.get("base64");
  return base64 === undefined ? (members.get("value") ?? "") : `base64 ${base64}`;
}

/** One row of a key listing. */
export interface ListItem {
  readonly key: string;
  /** The value as JSON. */
  readonly value: string;
  readonly version: string;
  /** The remaining TTL, such as `30s`. */
  readonly ttl: string | undefined;
}

/** Parses a `GET /kv` response and keeps each value exactly as it was written. */
export function itemsIn(answerText: string): ListItem[] {
  return elementTexts(memberTexts(answerText).get("items") ?? "[]").map(itemOf);
}

/** Parses one entry of a response. */
export function itemOf(text: string): ListItem {
  const { key, version, ttl } = JSON.parse(text) as Omit<ListItem, "value">;
  return { key, value: valueIn(text), version, ttl };
}

const UNIT_S: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3_600 };

/** Rounds a remaining TTL for display: `1799s` becomes `30 min`. */
export function timeLeft(ttl: string): string {
  const [, digits, unit = ""] = /^([\d.]+)([a-z]+)$/.exec(ttl) ?? [];
  const seconds = Number(digits) * (UNIT_S[unit] ?? Number.NaN);
  if (Number.isNaN(seconds)) return ttl;
  if (seconds < 120) return `${Math.ceil(seconds)} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.round(seconds / 3_600)} h`;
  return `${Math.round(seconds / 86_400)} days`;
}

/** Truncates a string to `most` characters, including a final `…`. */
export function shorten(text: string, most: number): string {
  const characters = [...text];
  return characters.length <= most ? text : `${characters.slice(0, most - 1).join("")}…`;
}

function whyNotJson(text: string): string | undefined {
  if (text.trim() === "") return "it is empty";
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    return (error as Error).message.replace(/^JSON Parse error: /, "").replace(/\.$/, "");
  }
}
