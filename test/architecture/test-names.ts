/** Extracts test names from a test file's source without running it. */
import ts from "typescript";

/** A part of a name that is filled in at run time: `${SEEDS}`, `%s`, `$name`. */
const PLACEHOLDER = /\$\{[^}]*\}|%[a-z#]|\$[a-zA-Z]\w*/g;

const read = new Map<string, readonly string[]>();

/** Returns each test's full name as written in the source, in the form `describe › test`. */
export function testNamesIn(source: string): readonly string[] {
  const known = read.get(source);
  if (known !== undefined) {
    return known;
  }
  const names: string[] = [];
  const visit = (node: ts.Node, around: readonly string[]): void => {
    const called = ts.isCallExpression(node) ? titleOf(node) : undefined;
    if (called === undefined) {
      ts.forEachChild(node, (child) => visit(child, around));
      return;
    }
    const path = [...around, called.title];
    if (called.kind === "test") {
      names.push(path.join(" › "));
      return;
    }
    ts.forEachChild(node, (child) => visit(child, path));
  };
  visit(ts.createSourceFile("tests.ts", source, ts.ScriptTarget.Latest, true), []);
  read.set(source, names);
  return names;
}

/** Whether the source has a test with this name, either as written or as a run prints it. */
export function hasTest(source: string, name: string): boolean {
  const names = testNamesIn(source);
  if (names.includes(name)) return true;
  return names.some((pattern) => {
    const parts = pattern.split(PLACEHOLDER);
    const isPrinted = new RegExp(`^${parts.map(escaped).join(".+")}$`).test(name);
    return isPrinted && (hasWords(pattern) || source.includes(rowOf(name)));
  });
}

/** False if the test's own title is only a placeholder, which would match any name. */
function hasWords(pattern: string): boolean {
  return /\w{3}/.test(lastOf(pattern).replaceAll(PLACEHOLDER, ""));
}

/** The test's own title as a string literal, as it would appear in a table of cases. */
function rowOf(name: string): string {
  return `"${lastOf(name)}"`;
}

function lastOf(name: string): string {
  return name.split(" › ").at(-1) ?? "";
}

function titleOf(
  call: ts.CallExpression,
): { kind: "test" | "describe"; title: string } | undefined {
  const kind = rootOf(call.expression);
  const [first] = call.arguments;
  if ((kind !== "test" && kind !== "describe") || first === undefined) {
    return undefined;
  }
  if (ts.isStringLiteralLike(first)) {
    return { kind, title: first.text };
  }
  return ts.isTemplateExpression(first) ? { kind, title: first.getText().slice(1, -1) } : undefined;
}

/**
 * The leftmost identifier: `test` in `test(…)`, `test.each(…)(…)` or `test.concurrent.each(…)(…)`.
 */
function rootOf(expression: ts.Expression): string | undefined {
  if (ts.isIdentifier(expression)) {
    return expression.text;
  }
  return ts.isPropertyAccessExpression(expression) || ts.isCallExpression(expression)
    ? rootOf(expression.expression)
    : undefined;
}

function escaped(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&");
}
