/** Chooses the `appendfsync` with which a single node starts, and explains it for the log. */
import type { AppendFsync, FileSettings } from "../file-settings.ts";
import type { Contents } from "./ledger-contents.ts";

interface Choice {
  readonly appendfsync: AppendFsync;
  readonly reason: string;
}

export function chooseSyncMode(
  { appendFsync = "everysec", appendFsyncVariable }: FileSettings,
  { syncsEachWrite }: Contents,
  canDefer: boolean,
): Choice {
  const always = (why: string): Choice => ({
    appendfsync: "always",
    reason: `Each write is synced before its reply, ${why}.`,
  });
  if (appendFsync === "always") return always("as appendfsync asks");
  if (appendFsyncVariable === "always") return always("as KVNODE_APPENDFSYNC asks");
  if (!canDefer) return always("because kvnode has no other mode on this operating system");
  if (syncsEachWrite && appendFsyncVariable === undefined) {
    return always(
      "because kvnode has done so in this directory before. To sync once a second instead, " +
        "which is faster, set KVNODE_APPENDFSYNC=everysec",
    );
  }
  return {
    appendfsync: appendFsync,
    reason:
      "Writes are synced once a second, so a power failure can lose the last two seconds of " +
      "them. To sync each write before its reply, set appendfsync always.",
  };
}
