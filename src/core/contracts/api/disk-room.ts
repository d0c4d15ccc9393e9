/** The free space on a node's disk, as its status reports it. */
import { object, type TypeOf, whole } from "../schema.ts";

export const DISK_ROOM = object({
  roomBytes: whole(8_589_934_592, "By how much the data can grow until writes are refused."),
  usedBytes: whole(1_073_741_824, "The size of the data in the database and its block files."),
  reserveBytes: whole(76_546_048, "The space that is kept for deletes, checkpoints and restarts."),
  refusedWrites: whole(0, "How many requests it has refused for lack of room since it started."),
});
export type DiskRoomStatus = TypeOf<typeof DISK_ROOM>;
