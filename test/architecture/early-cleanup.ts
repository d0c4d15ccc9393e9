/**
 * Finds promises that are returned without `await` from a scope that has a cleanup: after `using`,
 * or in a `try` with a `finally`. The cleanup then runs before the promise settles. The linter has
 * no rule for this.
 */
import { readFileSync } from "node:fs";
import ts from "typescript";

/** Loading types is slow, so expressions that can't be promises are skipped first. */
const NEVER_A_PROMISE = [
  ts.isAwaitExpression,
  ts.isObjectLiteralExpression,
  ts.isArrayLiteralExpression,
  ts.isLiteralExpression,
];

/** Returns `file:line` for each such `return`. */
export function findEarlyCleanups(files: readonly string[], options: ts.CompilerOptions): string[] {
  const sources = new Map<string, ts.SourceFile>();
  for (const file of files) {
    const text = readFileSync(file, "utf8");
    if (!/\busing \w+( =| of|:)|\bfinally \{/.test(text)) continue;
    sources.set(file, ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true));
  }
  const suspects = [...sources.values()].flatMap((source) => suspectsIn(source));
  const host = ts.createCompilerHost(options);
  const { getSourceFile } = host;
  host.getSourceFile = (file, version) => sources.get(file) ?? getSourceFile(file, version);
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseForTypeInfo;
  const roots = suspects.map((each) => each.getSourceFile().fileName);
  const checker = ts.createProgram(roots, options, host).getTypeChecker();
  return suspects.filter((each) => mayBePromise(checker.getTypeAtLocation(each))).map(placeOf);
}

function suspectsIn(node: ts.Node, found: ts.Expression[] = []): ts.Expression[] {
  const returned = ts.isReturnStatement(node) && hasCleanup(node) && node.expression;
  if (returned && !NEVER_A_PROMISE.some((matches) => matches(returned))) found.push(returned);
  node.forEachChild((child) => void suspectsIn(child, found));
  return found;
}

function mayBePromise(type: ts.Type): boolean {
  return type.isUnion() ? type.types.some(mayBePromise) : type.getProperty("then") !== undefined;
}

function placeOf(node: ts.Node): string {
  const source = node.getSourceFile();
  return `${source.fileName}:${source.getLineAndCharacterOfPosition(node.getStart()).line + 1}`;
}

/** Whether leaving the function from this node runs a cleanup. */
function hasCleanup(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isFunctionLike(parent)) return false;
  if (ts.isTryStatement(parent) && parent.finallyBlock && parent.finallyBlock !== node) return true;
  const followsUsing = parent.forEachChild((sibling) => sibling.pos < node.pos && isUsing(sibling));
  return followsUsing || hasCleanup(parent);
}

function isUsing(node: ts.Node): boolean {
  const list = ts.isVariableStatement(node) ? node.declarationList : node;
  // The flags of `await using` include this one.
  return ts.isVariableDeclarationList(list) && (list.flags & ts.NodeFlags.Using) !== 0;
}
