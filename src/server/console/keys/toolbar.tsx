/** The search, the type, the database, the node to read from, and New key. */
import { useCallback, useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { DESCRIPTORS, KEY_TYPES } from "#base/keyspace/collection-types.ts";
import { LAST_DATABASE } from "#base/keyspace/databases.ts";
import { count } from "#base/text/words.ts";
import type { DatabaseList } from "#core/contracts/api/answers.ts";
import type { Overview } from "#core/contracts/api/overview.ts";
import { Button, Form, Select } from "../parts/controls.tsx";
import { navigate, useOverview, useSession } from "../shell/contexts.ts";
import type { RouteParameters } from "../shell/route.ts";
import { readKey } from "./entry.ts";
import { prefixQuery, problemOfKey } from "./paths.ts";
import { type Place, usePlace } from "./place.ts";

const TYPING_MS = 150;
const TYPES = KEY_TYPES.map(
  (type) => [type, type === "string" ? type : DESCRIPTORS[type].nouns[0]] as const,
);

export function storingNodes(overview: Overview | undefined): Overview["nodes"] {
  return (overview?.nodes ?? []).filter(({ role }) => role !== "controller" && role !== "standby");
}

export function Toolbar({ parameters }: { readonly parameters: RouteParameters }) {
  const { tree, hrefWith } = usePlace();
  const start = tree.root.prefix;
  return (
    <div class="line keys-toolbar">
      <Search text={parameters.match ?? parameters.prefix} />
      <Select
        label="Show"
        value={parameters.type ?? ""}
        options={[["", "all types"], ...TYPES]}
        onChange={(type) => navigate(hrefWith({ type: type || undefined }))}
      />
      <DatabaseChoice />
      <NodeChoice chosen={parameters.node ?? ""} />
      <Button
        look="strong"
        needs="write"
        onClick={() => navigate(hrefWith({ new: start, key: undefined }))}
      >
        New key
      </Button>
    </div>
  );
}

/** Many keys contain `?` or `[`, so these make a pattern only if no key starts with the text. */
async function isPattern(text: string, { ask, reads }: Place): Promise<boolean> {
  if (text.includes("*")) return true;
  if (!/[?[]/.test(text)) return false;
  const { body } = await ask({ path: `${reads}/kv?${prefixQuery(text)}&values=false&limit=1` });
  return Array.isArray(body.items) && body.items.length === 0;
}

function Search({ text }: { readonly text: string | undefined }) {
  const { token } = useSession();
  const place = usePlace();
  const input = useRef<HTMLInputElement>(null);
  const state = useRef({ place, searched: undefined as string | undefined, timer: 0 }).current;
  state.place = place;
  // Copy the route's search text into the input, unless it came from the input. The route lags
  // behind the input, so copying it back would overwrite what the user is typing.
  useLayoutEffect(() => {
    const isOwn = (text ?? "") === state.searched;
    if (input.current && !isOwn) input.current.value = text ?? token?.prefix ?? "";
    state.searched = undefined;
  }, [text, token, state]);
  useLayoutEffect(() => () => clearTimeout(state.timer), [state]);

  /** Returns the route of the search, or undefined if the user has typed on or left meanwhile. */
  async function search(): Promise<RouteParameters | undefined> {
    clearTimeout(state.timer);
    const typed = input.current?.value ?? "";
    const match = (await isPattern(typed, state.place)) ? typed : undefined;
    if (input.current?.value !== typed) return undefined;
    const route = { match, prefix: match ? undefined : typed || undefined };
    state.searched = typed;
    navigate(state.place.hrefWith(route), { replace: true });
    return route;
  }

  function searchSoon(): void {
    clearTimeout(state.timer);
    state.timer = setTimeout(search, TYPING_MS);
  }

  /** Enter also opens the key with exactly this name. */
  async function open(): Promise<void> {
    const key = input.current?.value ?? "";
    const route = await search();
    if (route === undefined || problemOfKey(key) !== undefined) return;
    const { entry } = await readKey(place.ask, place.reads, key, "level=local");
    if (entry && input.current?.value === key) {
      navigate(state.place.hrefWith({ ...route, key, new: undefined }));
    }
  }

  return (
    <Form class="keys-search" onSubmit={open}>
      <input
        ref={input}
        type="search"
        aria-label="Search by prefix or pattern"
        placeholder="Search by prefix, or by a pattern such as user:*"
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        onInput={searchSoon}
      />
    </Form>
  );
}

function NodeChoice({ chosen }: { readonly chosen: string }) {
  const { hrefWith, partitioned } = usePlace();
  const { reads, node } = useSession();
  const nodes = storingNodes(useOverview().overview);
  if (nodes.length < 2 && chosen === "") return null;
  const usual = reads === "" ? `${node} (this node)` : partitioned ? "any worker" : "the leader";
  const others = nodes
    .filter(({ name }) => reads !== "" || name !== node || name === chosen)
    .map(({ name, state }) => [name, state === "down" ? `${name} (down)` : name] as const);
  if (chosen !== "" && !others.some(([name]) => name === chosen)) others.push([chosen, chosen]);
  return (
    <Select
      label={partitioned ? "Send to" : "Read from"}
      value={chosen}
      options={[["", usual], ...others]}
      onChange={(to) => navigate(hrefWith({ node: to || undefined }))}
    />
  );
}

const NUMBERS = Array.from({ length: LAST_DATABASE + 1 }, (_, db) => db);

/** Selects the database, and marks those that have keys. */
function DatabaseChoice() {
  const { ask, reads, database, tree, hrefWith } = usePlace();
  const [inUse, setInUse] = useState<DatabaseList["databases"]>([]);
  // The list is not polled, because a worker has to ask all other workers about each database.
  const refresh = useCallback(async () => {
    const { ok, body } = await ask({ path: `${reads}/databases` });
    if (ok) setInUse((body as unknown as DatabaseList).databases);
  }, [ask, reads]);
  const isEmpty = tree.root.children?.length === 0;
  useEffect(() => void refresh(), [refresh, isEmpty]);

  function labelOf(db: number): string {
    const found = inUse.find((one) => one.db === db);
    if (found === undefined) return String(db);
    // Omit the key count of the selected database. Its label is always visible, so a stale count
    // there would contradict the count in the tree.
    const isCounted = found.keys !== undefined && db !== database;
    return `${db} (${isCounted ? count(found.keys ?? 0, "key") : "has keys"})`;
  }

  const choose = (db: number) =>
    navigate(hrefWith({ db: db === 0 ? undefined : String(db), key: undefined, new: undefined }));
  return (
    <Select
      label="Database"
      value={database}
      options={NUMBERS.map((db) => [db, labelOf(db)])}
      onFocus={refresh}
      onChange={choose}
    />
  );
}
