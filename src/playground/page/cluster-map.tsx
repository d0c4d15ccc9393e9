/** The map of a partitioned cluster: a column for each partition, and a row for each worker. */
import { laneOf } from "../course/cluster.ts";
import { hasMoved, movedKeys, roleAt } from "../course/cluster-map.ts";
import { CROWD_SIZE, CROWDS, POPULATION } from "../course/population.ts";
import type { SteeredWorld } from "../course/steered-world.ts";
import { CONTROLLER, type Lane } from "../course/timeline.ts";

interface MapProps {
  readonly world: SteeredWorld;
}

export function ClusterMap(props: MapProps & { hasClients: boolean; isOpen: boolean }) {
  const { world, hasClients, isOpen } = props;
  const { cluster, history } = world;
  if (cluster === undefined || !world.isPartitioned) return null;
  const workers = world.lanes.filter((lane) => lane !== CONTROLLER);
  const crowd = cluster.crowds.at(-1);
  const hot = crowd && crowd.kind !== "even" ? CROWDS[crowd.kind] : [];
  const own = new Set(hasClients ? [world.keyOf("x"), world.keyOf("y")] : []).union(history.keys);
  const keysIn = (partition: number, keys: Iterable<string>) =>
    [...new Set(keys)]
      .filter((key) => world.partitionOf(key) === partition)
      .map((key) => [hot.includes(key) || own.has(key) ? <mark key={key}>{key}</mark> : key, " "]);
  return (
    <details class="cluster-map" open={isOpen}>
      <summary>
        Map <span>of the keys in each partition, and of the workers that store it</span>
      </summary>
      <table>
        <tr>
          <td />
          {cluster.assignments.map(({ partition, primary }) => (
            <th key={partition} scope="col" class={hasMoved(world, partition) ? "has-moved" : ""}>
              <b>
                P{partition} {keysIn(partition, own)}
              </b>
              {keysIn(partition, [...POPULATION, ...hot])}
              <i style={{ "--row": workers.indexOf(laneOf(primary)) }} />
            </th>
          ))}
          {crowd && (
            <th scope="col" class="load">
              <b>Load</b> as leader
            </th>
          )}
        </tr>
        {workers.map((lane) => (
          <Worker key={lane} world={world} lane={lane} />
        ))}
      </table>
      <Moved world={world} />
    </details>
  );
}

function Worker({ world, lane }: MapProps & { readonly lane: Lane }) {
  const { assignments = [], crowds = [] } = world.cluster ?? {};
  const load = crowds.at(-1)?.writes.filter((it) => it.lane === lane).length;
  const roles = assignments.map(({ partition }) => roleAt(world, lane, partition));
  return (
    <tr data-condition={world.timeline.conditions[lane]}>
      <th scope="row">{lane}</th>
      {world.isSpare(lane) ? (
        <td colSpan={roles.length}>not added yet</td>
      ) : (
        roles.map((role, partition) => (
          <td key={`${partition} ${role}`} data-role={role} title={role}>
            <span>{role}</span>
          </td>
        ))
      )}
      {load !== undefined && (
        <td class="share" style={{ "--share": load / CROWD_SIZE }}>
          {load}
        </td>
      )}
    </tr>
  );
}

function Moved({ world }: MapProps) {
  const moved = movedKeys(world);
  const all = POPULATION.length;
  if (moved === undefined || world.added.size === 0)
    return <p>★ The leader of a partition takes all writes to its keys.</p>;
  const bar = (keys: number, text: string, look = "") => (
    <span class={`share ${look}`} style={{ "--share": keys / all }}>
      <b>{keys}</b> {text}
    </span>
  );
  return (
    <p>
      {bar(moved.copied, `of ${all} keys copied to E`)}
      {bar(moved.really, "have a new leader (green)", "has-moved")}
      {bar(moved.byModulo, "would with hash mod N")}
    </p>
  );
}
