/**
 * A minimal virtual DOM. Views build trees without a browser, and `patch` (patch.ts) applies them
 * to the document. Strings are always text, never markup.
 */

/** An element. Among siblings, `key` identifies the same element across redraws. */
export interface TreeElement {
  readonly tag: string;
  readonly key: string | undefined;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly Tree[];
}

export type Tree = TreeElement | string;

/** Anything that can be passed as a child. `false` and `undefined` render nothing. */
export type Child = Tree | number | false | undefined | readonly Child[];

type AttributeValue = string | number | boolean | undefined;

/** Creates an element. Attributes that are `false` or `undefined` are omitted. */
export function h(
  tag: string,
  attributes: Readonly<Record<string, AttributeValue>> = {},
  ...children: readonly Child[]
): TreeElement {
  const { key, ...others } = attributes;
  const kept: Record<string, string> = {};
  for (const [name, value] of Object.entries(others)) {
    if (value === undefined || value === false) continue;
    kept[name] = value === true ? "" : String(value);
  }
  return {
    tag,
    key: key === undefined ? undefined : String(key),
    attributes: kept,
    children: flatten(children),
  };
}

/** Flattens nested children and drops the empty ones. */
export function flatten(children: readonly Child[]): Tree[] {
  return children.flatMap((child): Tree[] => {
    if (child === false || child === undefined) return [];
    if (typeof child === "number") return [String(child)];
    if (typeof child === "string") return child === "" ? [] : [child];
    if ("tag" in child) return [child];
    return flatten(child);
  });
}

/** Returns all text in a tree, with a space between the text of different elements. */
export function textOf(tree: Tree | readonly Tree[]): string {
  if (typeof tree === "string") return tree;
  const parts = "tag" in tree ? tree.children : tree;
  return parts
    .map((part) => textOf(part))
    .join(" ")
    .replace(/\s+/g, " ")
    .trim();
}

/** Returns every element of a tree, including its root, that matches the predicate. */
export function findAll(
  tree: Tree | readonly Tree[],
  predicate: (element: TreeElement) => boolean,
): TreeElement[] {
  if (typeof tree === "string") return [];
  if ("tag" in tree) {
    const inside = findAll(tree.children, predicate);
    return predicate(tree) ? [tree, ...inside] : inside;
  }
  return tree.flatMap((part) => findAll(part, predicate));
}
