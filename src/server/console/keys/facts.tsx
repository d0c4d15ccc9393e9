/** The type, size, version and TTL of a key. */

import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { countMembers } from "#base/keyspace/collection-types.ts";
import { size } from "#base/text/words.ts";
import { usePoll } from "../net/use-poll.ts";
import { Button, Form } from "../parts/controls.tsx";
import { Version } from "../parts/version.tsx";
import { useDenial, useSession } from "../shell/contexts.ts";
import { binaryFacts } from "./binary-facts.ts";
import type { Entry } from "./entry.ts";
import { keyQuery } from "./paths.ts";
import { usePlace } from "./place.ts";
import { useNow } from "./use-redraw.ts";
import { countdown, sizeOf, typeNameOf } from "./values.ts";

interface FactsProps {
  readonly name: string;
  readonly entry: Entry;
  /** Sets the TTL, or removes it with null. Resolves to whether that succeeded. */
  onSetTtl(ttl: string | null): Promise<boolean>;
}

export function Facts(props: FactsProps) {
  const { value, version } = props.entry;
  const { tree } = usePlace();
  const measured = useMemo(() => (value.type === "collection" ? 0 : sizeOf(value)), [value]);
  // Prefer the size from the listing. Only that size shows whether a string is stored with JSON
  // quotes (written over HTTP) or without them (written over Redis).
  const bytes = (value.type === "string" && tree.bytesOf(props.name)) || measured;
  const quotes = bytes > measured ? " as JSON" : "";
  const facts = Object.entries({
    Type: typeNameOf(value),
    Size: value.type === "collection" ? countMembers(value.kind, value.size) : size(bytes) + quotes,
    ...useMemo(() => binaryFacts(value), [value]),
    Version: <Version of={version} />,
    Partition: usePartitionOf(props.name),
    TTL: <Ttl {...props} />,
  }).filter(([, fact]) => fact !== undefined);
  return (
    <dl class="line keys-facts">
      {facts.map(([name, fact]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{fact}</dd>
        </div>
      ))}
    </dl>
  );
}

/**
 * Returns the key's partition. Undefined unless the page's server has the partition map, and the
 * token may read it.
 */
function usePartitionOf(key: string): number | undefined {
  const hasMap = useSession().reads === "/via/any";
  const mayAsk = useDenial("status") === undefined;
  const path = hasMap && mayAsk ? `/map?${keyQuery("key", key)}` : undefined;
  return usePoll<{ partition: number }>(path, Number.POSITIVE_INFINITY).data?.partition;
}

function Ttl({ entry: { value, expiresAt }, onSetTtl }: FactsProps) {
  const now = useNow(expiresAt !== undefined);
  const [isOpen, setOpen] = useState(false);
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => void (isOpen && input.current?.focus()), [isOpen]);
  const set = async (ttl: string | null) => setOpen(!(await onSetTtl(ttl)));
  const label = expiresAt === undefined ? "Set TTL" : "Change TTL";
  return (
    <div class="keys-line">
      <span role="timer">{expiresAt === undefined ? "none" : countdown(expiresAt - now)}</span>
      <Button
        small
        needs="write"
        disabled={value.type === "collection" && !isOpen}
        label={isOpen ? "Cancel" : label}
        onClick={() => setOpen(!isOpen)}
      >
        {isOpen ? "Cancel" : label.replace(" TTL", "")}
      </Button>
      {isOpen && (
        <Form class="keys-line" onSubmit={({ ttl = "" }) => ttl.trim() && set(ttl.trim())}>
          <input
            ref={input}
            name="ttl"
            aria-label="New TTL"
            placeholder="e.g. 30s or 3d"
            autocomplete="off"
            autocapitalize="none"
          />
          <Button small look="strong">
            Set
          </Button>
          {expiresAt !== undefined && (
            <Button small onClick={() => set(null)}>
              Remove TTL
            </Button>
          )}
        </Form>
      )}
    </div>
  );
}
