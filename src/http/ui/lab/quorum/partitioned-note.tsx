import { count } from "../../../../base/words.ts";
import { Card } from "../../parts/card.tsx";

/** Says what applies in a partitioned cluster. Its `writeQuorum` includes the primary. */
export function PartitionedNote({ writeQuorum }: { readonly writeQuorum: number | null }) {
  return (
    <Card title="The quorum of a partitioned cluster is fixed" class="lab-text">
      <p>
        {writeQuorum !== null &&
          `A write waits for ${count(writeQuorum, "replica")}, including the primary. `}
        That number is set with <code>WRITE_QUORUM</code> when the cluster is created.
      </p>
      <p>
        Each worker has its own simulated delay, which <code>PATCH /config</code> sets there. The
        latency chart and the write trace need a single leader, as in a local cluster that is
        started without <code>--partitioned</code>.
      </p>
    </Card>
  );
}
