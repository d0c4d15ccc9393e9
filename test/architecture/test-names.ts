/** Finds the tests in a test file's source without running it. */
import ts from "typescript";

/** A part of a name that is filled in at run time: `${SEEDS}`, `%s`, `$name`. */
const PLACEHOLDER = /\$\{[^}]*\}|%[a-z#]|\$[a-zA-Z]\w*/g;

/** The ways in which test/support/runner/tier.ts reserves something for the long tier. */
const LONG_ONLY = /\bLONG_SUITE\b|\ball: (?:false|\[\])/;
const DISABLED = /\.(?:skip|todo)\b/;

export interface DeclaredTest {
  /** The full name as written in the source, in the form `describe › test`. */
  readonly name: string;
  /** Whether a push may leave it out, because it is disabled or depends on the long tier. */
  readonly isDeferred: boolean;
}

const read = new Map<string, readonly DeclaredTest[]>();

export function testsIn(source: string): readonly DeclaredTest[] {
  const known = read.get(source);
  if (known !== undefined) return known;
  const tests: DeclaredTest[] = [];
  const longVariables = new Set<string>();
  const dependsOnLong = (text: string) =>
    LONG_ONLY.test(text) || text.split(/\W+/).some((word) => longVariables.has(word));
  const visit = (node: ts.Node, around: readonly string[], isInDeferred: boolean): void => {
    if (ts.isVariableDeclaration(node) && dependsOnLong(node.getText())) {
      longVariables.add(node.name.getText());
    }
    const called = ts.isCallExpression(node) ? titleOf(node) : undefined;
    const path = called === undefined ? around : [...around, called.title];
    const condition = called?.modifiers ?? conditionOf(node);
    const isDeferred = isInDeferred || dependsOnLong(condition) || DISABLED.test(condition);
    if (called?.kind === "test") tests.push({ name: path.join(" › "), isDeferred });
    else ts.forEachChild(node, (child) => visit(child, path, isDeferred));
  };
  visit(ts.createSourceFile("tests.ts", source, ts.ScriptTarget.Latest, true), [], false);
  read.set(source, tests);
  return tests;
}

/** Finds a test by its name, either as written or as a run prints it. */
export function findTest(source: string, name: string): DeclaredTest | undefined {
  const tests = testsIn(source);
  const isPrintedBy = ({ name: pattern }: DeclaredTest) => {
    const parts = pattern.split(PLACEHOLDER);
    const matches = new RegExp(`^${parts.map(escaped).join(".+")}$`).test(name);
    return matches && (hasWords(pattern) || source.includes(rowOf(name)));
  };
  return tests.find((test) => test.name === name) ?? tests.find(isPrintedBy);
}

/** The source of what decides whether the code inside this node runs. */
function conditionOf(node: ts.Node): string {
  if (ts.isIfStatement(node) || ts.isForOfStatement(node)) return node.expression.getText();
  return ts.isForStatement(node) ? (node.condition?.getText() ?? "") : "";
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

/** `modifiers` is the source before the arguments, such as `test.if(FULL_SUITE).each(rows)`. */
function titleOf(
  call: ts.CallExpression,
): { kind: "test" | "describe"; title: string; modifiers: string } | undefined {
  const kind = rootOf(call.expression);
  const [first] = call.arguments;
  if ((kind !== "test" && kind !== "describe") || first === undefined) {
    return undefined;
  }
  if (!ts.isStringLiteralLike(first) && !ts.isTemplateExpression(first)) return undefined;
  const title = ts.isTemplateExpression(first) ? first.getText().slice(1, -1) : first.text;
  return { kind, title, modifiers: call.expression.getText() };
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
