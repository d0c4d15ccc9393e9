/** What the commands do to a stream with at most one group. IDs are explicit, and always rise. */

/** An entry is `id=value`, and has the one field `f`. */
export interface ModelStream {
  readonly items: readonly string[];
  readonly group?: ModelGroup | undefined;
}

export interface ModelGroup {
  readonly lastId: string;
  /** The consumer of each pending ID. */
  readonly pending: Readonly<Record<string, string>>;
}

/** Returns the reply, and the stream if it has changed. Undefined is an error. */
type StreamCommand = (
  stream: ModelStream,
  args: readonly string[],
) => readonly [string, ModelStream?] | undefined;

/** Unlike the other commands of the model, these get all arguments after the name. */
export const STREAM_COMMANDS: Readonly<Record<string, StreamCommand>> = {
  XADD: (stream, [, id = "", , value]) => [
    id,
    { ...stream, items: [...stream.items, `${id}=${value}`] },
  ],
  XLEN: ({ items }) => [`:${items.length}`],
  XRANGE: ({ items }) => [entriesText(items)],
  XDEL: (stream, [, id]) =>
    keep(
      stream,
      stream.items.filter((item) => idOf(item) !== id),
    ),
  XTRIM: (stream, [, , length]) => keep(stream, stream.items.slice(-Number(length))),
  XGROUP: (stream) =>
    stream.group ? undefined : ["+OK", { ...stream, group: { lastId: "0-0", pending: {} } }],
  XREADGROUP({ items, group }, [, , consumer = "", , count, , key]) {
    if (group === undefined) return undefined;
    const taken = items.filter((it) => byId(it, group.lastId) > 0).slice(0, Number(count));
    const lastId = taken.map(idOf).at(-1);
    if (lastId === undefined) return ["*-1"];
    const pending = {
      ...group.pending,
      ...Object.fromEntries(taken.map((it) => [idOf(it), consumer])),
    };
    return [`*1 *2 ${key} ${entriesText(taken)}`, { items, group: { lastId, pending } }];
  },
  XACK({ items, group }, [, , id = ""]) {
    if (group?.pending[id] === undefined) return [":0"];
    const { [id]: _, ...pending } = group.pending;
    return [":1", { items, group: { ...group, pending } }];
  },
  XPENDING({ group }) {
    if (group === undefined) return undefined;
    const ids = Object.keys(group.pending).sort(byId);
    if (ids.length === 0) return ["*4 :0 $-1 $-1 *-1"];
    const owners = Map.groupBy(Object.values(group.pending).sort(), (consumer) => consumer);
    const counts = Array.from(owners, ([consumer, { length }]) => `*2 ${consumer} ${length}`);
    return [`*4 :${ids.length} ${ids[0]} ${ids.at(-1)} *${owners.size} ${counts.join(" ")}`];
  },
};

function keep(stream: ModelStream, items: readonly string[]): readonly [string, ModelStream?] {
  const removed = stream.items.length - items.length;
  return removed === 0 ? [":0"] : [`:${removed}`, { ...stream, items }];
}

function idOf(item: string): string {
  return item.split("=")[0] as string;
}

function byId(one: string, other: string): number {
  return Number.parseInt(one, 10) - Number.parseInt(other, 10);
}

function entriesText(items: readonly string[]): string {
  const entries = items.map((item) => `*2 ${item.replace("=", " *2 f ")}`);
  return [`*${items.length}`, ...entries].join(" ");
}
