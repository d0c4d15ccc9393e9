/** The rows of all commands, in the order in which COMMAND and the docs list them. */

import type { Commands } from "../../session/client.ts";
import { CLIENTS } from "../clients/clients.ts";
import { TRANSACTIONS } from "../clients/multi.ts";
import { PUBSUB } from "../clients/pubsub.ts";
import { SESSION } from "../clients/session.ts";
import { TRACKING } from "../clients/tracking.ts";
import { WAITS } from "../clients/wait.ts";
import { FIELD_TTLS } from "../collections/field-ttls.ts";
import { HASHES } from "../collections/hashes.ts";
import { LISTS } from "../collections/lists.ts";
import { SETS } from "../collections/sets.ts";
import { SORTS } from "../collections/sort.ts";
import { GEO } from "../geo/geo.ts";
import { DUMPS } from "../keys/dump.ts";
import { EXPIRY } from "../keys/expiry.ts";
import { FLUSHES } from "../keys/flush.ts";
import { KEYS, MEMORY } from "../keys/keys.ts";
import { OBJECT } from "../keys/object.ts";
import { RANDOM_KEY } from "../keys/random-key.ts";
import { SCANS } from "../keys/scan.ts";
import { FUNCTIONS } from "../scripting/functions.ts";
import { SCRIPTS } from "../scripting/scripts.ts";
import { CONFIG } from "../server/config.ts";
import { INFO } from "../server/info.ts";
import { NO_OPS } from "../server/no-ops.ts";
import { REPLICATION } from "../server/replication.ts";
import { SENTINEL } from "../server/sentinel.ts";
import { SLOWLOG } from "../server/slowlog.ts";
import { SORTED_RANGES } from "../sorted/sorted-ranges.ts";
import { SORTED_SETS } from "../sorted/sorted-sets.ts";
import { SORTED_UNIONS } from "../sorted/sorted-unions.ts";
import { STREAM_GROUPS } from "../streams/stream-groups.ts";
import { STREAM_INFO } from "../streams/stream-info.ts";
import { STREAM_PENDING } from "../streams/stream-pending.ts";
import { STREAM_READS } from "../streams/stream-reads.ts";
import { STREAMS } from "../streams/streams.ts";
import { BITMAPS } from "../strings/bitmaps.ts";
import { CONDITIONAL_DELETES } from "../strings/conditions.ts";
import { COUNTERS } from "../strings/counters.ts";
import { HYPERLOGLOGS } from "../strings/hyperloglogs.ts";
import { LCS } from "../strings/lcs.ts";
import { STRINGS } from "../strings/strings.ts";

export const CATALOG: Commands = {
  ...STRINGS,
  ...LCS,
  ...CONDITIONAL_DELETES,
  ...COUNTERS,
  ...BITMAPS,
  ...HYPERLOGLOGS,
  ...EXPIRY,
  ...SCANS,
  ...TRANSACTIONS,
  ...WAITS,
  ...RANDOM_KEY,
  ...MEMORY,
  ...OBJECT,
  ...SESSION,
  ...CLIENTS,
  ...TRACKING,
  ...INFO,
  ...CONFIG,
  ...SENTINEL,
  ...SLOWLOG,
  ...FLUSHES,
  ...PUBSUB,
  ...HASHES,
  ...FIELD_TTLS,
  ...SETS,
  ...LISTS,
  ...SORTED_SETS,
  ...SORTED_RANGES,
  ...SORTED_UNIONS,
  ...GEO,
  ...SORTS,
  ...STREAMS,
  ...STREAM_READS,
  ...STREAM_GROUPS,
  ...STREAM_PENDING,
  ...STREAM_INFO,
  ...KEYS,
  ...DUMPS,
  ...SCRIPTS,
  ...FUNCTIONS,
  ...REPLICATION,
  ...NO_OPS,
};
