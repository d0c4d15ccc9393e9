/** The search, the database, the node to read from, and New key. */
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Overview } from "../../../api/overview.ts";
import { Button } from "../parts/button.tsx";
import { Form } from "../parts/form.tsx";
import { useOverview, useSession } from "../shell/contexts.ts";
import type { RouteParameters } from "../shell/route.ts";
import { navigate } from "../shell/use-route.ts";
import { DatabaseChoice } from "./database-choice.tsx";
import { readKey } from "./entry.ts";
import { problemOfKey } from "./paths.ts";
import { usePlace } from "./place.ts";

const TYPING_MS = 150;

/** The nodes that store keys. */
export function storingNodes(overview: Overview | undefined): Overview["nodes"] {
  return (overview?.nodes ?? []).filter(({ role }) => role !== "controller");
}

export function Toolbar({ parameters }: { readonly parameters: RouteParameters }) {
  const { tree, hrefWith } = usePlace();
  const start = tree.root.prefix;
  return (
    <div class="keys-toolbar">
      <Search prefix={parameters.prefix} />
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

function Search({ prefix }: { readonly prefix: string | undefined }) {
  const { token } = useSession();
  const place = usePlace();
  const input = useRef<HTMLInputElement>(null);
  const state = useRef({ place, searched: undefined as string | undefined, timer: 0 }).current;
  state.place = place;
  // The route follows the input with a delay, so it must not be written back while the user types.
  useLayoutEffect(() => {
    const isOwn = (prefix ?? "") === state.searched;
    if (input.current && !isOwn) input.current.value = prefix ?? token?.prefix ?? "";
    state.searched = undefined;
  }, [prefix, token, state]);
  useLayoutEffect(() => () => clearTimeout(state.timer), [state]);

  function search(): string {
    clearTimeout(state.timer);
    state.searched = input.current?.value ?? "";
    navigate(state.place.hrefWith({ prefix: state.searched || undefined }), { replace: true });
    return state.searched;
  }

  function searchSoon(): void {
    clearTimeout(state.timer);
    state.timer = setTimeout(search, TYPING_MS);
  }

  /** Enter also opens the key with exactly this name. */
  async function open(): Promise<void> {
    const key = search();
    if (problemOfKey(key) !== undefined) return;
    const { entry } = await readKey(place.ask, place.reads, key, "level=local");
    if (entry && input.current?.value === key) {
      navigate(state.place.hrefWith({ prefix: key, key, new: undefined }));
    }
  }

  return (
    <Form class="keys-search" onSubmit={open}>
      <input
        ref={input}
        type="search"
        aria-label="Search by prefix"
        placeholder="Search by prefix, such as user/"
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
  const others = nodes.filter(({ name }) => reads !== "" || name !== node || name === chosen);
  return (
    <label class="keys-choice">
      {partitioned ? "Send to" : "Read from"}
      <select
        value={chosen}
        onChange={({ currentTarget }) =>
          navigate(hrefWith({ node: currentTarget.value || undefined }))
        }
      >
        <option value="">{usual}</option>
        {others.map(({ name, state }) => (
          <option key={name} value={name}>
            {state === "down" ? `${name} (down)` : name}
          </option>
        ))}
        {chosen !== "" && !others.some(({ name }) => name === chosen) && <option>{chosen}</option>}
      </select>
    </label>
  );
}
