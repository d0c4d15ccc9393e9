/** Explains syntax errors in JSON, for which the parsers give no cause that a person could fix. */
import { printParseErrorCode, visit } from "jsonc-parser";
import { attempt } from "#base/attempt.ts";
import { quote } from "../io/quote.ts";

interface SyntaxProblem {
  /** The index in the text. */
  readonly at: number;
  readonly cause: string;
}

const TRUNCATED = "unexpected end; a closing bracket is missing or the file is truncated";

const CAUSES: Readonly<Record<string, string>> = {
  InvalidNumberFormat: "malformed number",
  UnexpectedEndOfNumber: "malformed number",
  PropertyNameExpected: "expected a name in double quotes",
  ValueExpected: "expected a value",
  ColonExpected: "missing colon after a name",
  CommaExpected: "missing comma or closing bracket",
  CloseBraceExpected: "missing }",
  CloseBracketExpected: "missing ]",
  EndOfFileExpected: "more text after the end of the value",
  InvalidCommentToken: "comments are not allowed",
  UnexpectedEndOfString: "a string is not closed; write a line break inside a string as \\n",
  InvalidUnicode: "\\u must be followed by four hex digits",
  InvalidEscapeCharacter: "invalid escape in a string; write a backslash as \\\\",
  InvalidCharacter: "control character in a string; write a tab as \\t",
};

/** The first problem of a text that is not valid JSON. */
export function findSyntaxProblem(text: string): SyntaxProblem {
  if (text.trim() === "") return { at: 0, cause: "the file is empty" };
  let problem: SyntaxProblem = { at: 0, cause: "it is nested too deeply" };
  const onError = (code: Parameters<typeof printParseErrorCode>[0], at: number, length: number) => {
    problem = explain(text, { code: printParseErrorCode(code), at, length });
    throw new Error("stop at the first problem");
  };
  // The parse ends either when `onError` throws, or when deep nesting overflows the stack.
  attempt(() => visit(text, { onError }, { disallowComments: true, allowTrailingComma: false }));
  return problem;
}

function explain(text: string, error: { code: string; at: number; length: number }): SyntaxProblem {
  const { code, at, length } = error;
  const token = text.slice(at, at + length);
  const before = text.slice(0, at).trimEnd();
  if (token === "") return { at: before.length, cause: TRUNCATED };
  if (before.endsWith(",") && (/^[\]}]$/.test(token) || code === "EndOfFileExpected")) {
    return { at: before.length - 1, cause: "trailing comma" };
  }
  if (token === "," && code === "EndOfFileExpected") return { at, cause: "trailing comma" };
  if (code === "UnexpectedEndOfString" && at + length === text.length) {
    return { at, cause: "unexpected end; a closing quote is missing or the file is truncated" };
  }
  if (/^\d/.test(token) && /(^|[^\d])0$/.test(text.slice(Math.max(0, at - 2), at))) {
    return { at, cause: "a number must not start with 0; put it in double quotes" };
  }
  return { at, cause: CAUSES[code] ?? explainToken(token) };
}

function explainToken(token: string): string {
  if (/^['‘’“”„]/.test(token)) return "strings need straight double quotes";
  if (/^[\s\p{C}]/u.test(token)) {
    const hex = token.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0");
    return `invisible character U+${hex}`;
  }
  return `unexpected ${quote(token)}; names and strings need double quotes`;
}
