/** Finds the leader of a group from its nodes' statuses. */

/**
 * Asks all nodes once, and ignores those that do not answer. A deposed leader may not know it yet,
 * so the leader with the highest epoch wins.
 */
export async function findLeader<Node, Status extends { role: string; epoch: number }>(
  nodes: readonly Node[],
  statusOf: (node: Node) => Promise<Status | undefined>,
): Promise<{ readonly node: Node; readonly status: Status } | undefined> {
  const answers = await Promise.all(
    nodes.map(async (node) => {
      const status = await statusOf(node).catch(() => undefined);
      return status?.role === "leader" ? [{ node, status }] : [];
    }),
  );
  return answers.flat().sort((one, other) => other.status.epoch - one.status.epoch)[0];
}
