/** The search, the node to read from, and New key. */
import { useLayoutEffect, useRef } from "preact/hooks";
import type { Overview } from "../../api/overview.ts";
import { Button } from "../parts/button.tsx";
import { Form } from "../parts/form.tsx";
import { useOverview, useSession } from "../shell/contexts.ts";
import type { RouteParameters } from "../shell/route.ts";
import { navigate } from "../shell/use-route.ts";
import { usePlace } from "./place.ts";

/** The nodes that store keys. */
export function storingNodes(overview: Overview | undefined): Overview["nodes"] {
  return (overview?.nodes ?? []).filter(({ role }) => role !== "controller" && role !== "standby");
}

export function Toolbar({ parameters }: { readonly parameters: RouteParameters }) {
  const { tree, hrefWith } = usePlace();
  const start = tree.root.prefix;
  return (
    <div class="keys-toolbar">
      <Search prefix={parameters.prefix} />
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
  const { tree, hrefWith } = usePlace();
  const { token } = useSession();
  const shown = prefix ?? token?.prefix ?? "";
  const input = useRef<HTMLInputElement>(null);
  // The route follows the input with a delay, so it must not be written back while the user types.
  const typed = useRef(new Set<string>()).current;
  useLayoutEffect(() => {
    const isEcho = typed.has(prefix ?? "") && document.activeElement === input.current;
    if (input.current && !isEcho) input.current.value = shown;
    if (!isEcho || input.current?.value === (prefix ?? "")) typed.clear();
  }, [prefix, shown, typed]);
  const search = (text: string) => {
    typed.add(text);
    navigate(hrefWith({ prefix: text || undefined }), { replace: true });
  };
  // Enter opens the key with exactly this name.
  const open = () => {
    const text = input.current?.value;
    const { children } = tree.root;
    const exists = children?.some(({ kind, path }) => kind === "key" && path === text);
    if (exists) navigate(hrefWith({ key: text, new: undefined }));
  };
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
        onInput={({ currentTarget }) => search(currentTarget.value)}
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
