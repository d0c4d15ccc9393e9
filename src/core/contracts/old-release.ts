/** Ends a process that was started beside a release from which there is no rolling upgrade. */
export class OldReleaseError extends Error {
  override readonly name = "OldReleaseError";

  constructor(member: string, address: string) {
    super(
      `${member} (${address}) runs a release before 0.6, from which this kvnode cannot upgrade ` +
        "node by node. This node's data is unchanged, so start its previous release again; then " +
        "either upgrade every node to 0.6 first, or stop all nodes and start them with this " +
        "release (without DATA_DIR, take a backup first and restore it). See " +
        "docs/operate/upgrade.md#from-an-older-release.",
    );
  }
}
