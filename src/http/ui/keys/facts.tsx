/** The type, size, version and TTL of a key. */

import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { countMembers } from "../../../base/collection-types.ts";
import { size } from "../../../base/words.ts";
import { usePoll } from "../net/use-poll.ts";
import { Button, Form } from "../parts/controls.tsx";
import { useDenial, useSession } from "../shell/contexts.ts";
import type { Entry } from "./entry.ts";
import { usePlace } from "./place.ts";
import { useNow } from "./use-redraw.ts";
import { countdown, sizeOf, typeNameOf } from "./values.ts";

/** Sets the TTL, or removes it with null. Resolves to whether that succeeded. */
type SetTtl = (ttl: string | null) => Promise<boolean>;

export function Facts(props: { name: string; entry: Entry; onSetTtl: SetTtl }) {
  const { value, version, expiresAt } = props.entry;
  const { tree } = usePlace();
  const partition = usePartitionOf(props.name);
  const measured = useMemo(() => (value.type === "collection" ? 0 : sizeOf(value)), [value]);
  // Only a listing tells whether a string is stored with quotes, as HTTP does and Redis does not.
  const bytes = (value.type === "string" && tree.bytesOf(props.name)) || measured;
  const isCollection = value.type === "collection";
  return (
    <dl class="keys-facts">
      <div>
        <dt>Type</dt>
        <dd>{typeNameOf(value)}</dd>
      </div>
      <div>
        <dt>Size</dt>
        <dd>{isCollection ? countMembers(value.kind, value.size) : size(bytes)}</dd>
      </div>
      <div>
        <dt>Version</dt>
        <dd>{version}</dd>
      </div>
      {partition !== undefined && (
        <div>
          <dt>Partition</dt>
          <dd>{partition}</dd>
        </div>
      )}
      <div>
        <dt>TTL</dt>
        <dd>
          <Ttl expiresAt={expiresAt} isFixed={isCollection} onSet={props.onSetTtl} />
        </dd>
      </div>
    </dl>
  );
}

/** Undefined unless the page's server has the map, and the token may read it. */
function usePartitionOf(key: string): number | undefined {
  const hasMap = useSession().reads === "/via/any";
  const mayAsk = useDenial("status") === undefined;
  const path = hasMap && mayAsk ? `/map?key=${encodeURIComponent(key)}` : undefined;
  return usePoll<{ partition: number }>(path, Number.POSITIVE_INFINITY).data?.partition;
}

interface TtlProps {
  readonly expiresAt: number | undefined;
  readonly isFixed: boolean;
  readonly onSet: SetTtl;
}

function Ttl({ expiresAt, isFixed, onSet }: TtlProps) {
  const now = useNow(expiresAt !== undefined);
  const [isOpen, setOpen] = useState(false);
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => void (isOpen && input.current?.focus()), [isOpen]);
  const set = async (ttl: string | null) => setOpen(!(await onSet(ttl)));
  const label = expiresAt === undefined ? "Set TTL" : "Change TTL";
  return (
    <div class="keys-line">
      <span role="timer">{expiresAt === undefined ? "none" : countdown(expiresAt - now)}</span>
      <Button
        small
        needs="write"
        disabled={isFixed && !isOpen}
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
            placeholder="e.g. 30s or 12h"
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
