/** One worker's strip of the partition map, and the map's legend. */
import {
  describeReplicas,
  KIND_NAMES,
  partitionAt,
  REPLICA_KINDS,
  type ReplicaIndex,
  type ReplicaKind,
  ringOf,
  type StripLayout,
  squares,
} from "./partition-map.ts";

interface StripProps {
  readonly worker: string;
  readonly layout: StripLayout;
  readonly replicas: ReplicaIndex;
  readonly selected: number | undefined;
  onPoint(partition: number): void;
}

export function Strip({ worker, layout, replicas, selected, onPoint }: StripProps) {
  const kinds = replicas.get(worker) ?? new Map<ReplicaKind, readonly number[]>();
  const { width, height, cell } = layout;
  const point = ({ clientX, clientY, currentTarget }: PointerEvent) => {
    const { left, top } = (currentTarget as Element).getBoundingClientRect();
    const partition = partitionAt(layout, clientX - left, clientY - top);
    if (partition !== undefined && partition !== selected) onPoint(partition);
  };
  return (
    <svg
      class="strip"
      role="img"
      aria-label={`${worker}: ${describeReplicas(kinds)}`}
      width={width}
      height={height}
      onPointerMove={point}
      onPointerDown={point}
    >
      <rect class="strip-track" width={width} height={height} rx={Math.min(3, cell / 3)} />
      {REPLICA_KINDS.map((kind) => (
        <path key={kind} class={`copy-${kind}`} d={squares(layout, kind, kinds.get(kind) ?? [])} />
      ))}
      {selected !== undefined && <rect class="strip-ring" rx={2} {...ringOf(layout, selected)} />}
    </svg>
  );
}

const SWATCH: StripLayout = { partitions: 1, columns: 1, cell: 12, width: 12, height: 12 };

export function Legend() {
  return (
    <ul class="map-legend" aria-label="Map legend">
      {REPLICA_KINDS.map((kind) => (
        <li key={kind}>
          <svg width={12} height={12} aria-hidden="true">
            <path class={`copy-${kind}`} d={squares(SWATCH, kind, [0])} />
          </svg>
          {KIND_NAMES[kind]}
        </li>
      ))}
    </ul>
  );
}
