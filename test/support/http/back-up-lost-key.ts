import { call } from "./call.ts";

/** Returns a backup of one key, and leaves the node empty again. */
export async function backUpLostKey(url: string): Promise<Buffer> {
  await call("PUT", `${url}/kv/lost`, { value: 1 });
  const backup = await (await fetch(`${url}/backup`)).arrayBuffer();
  await call("DELETE", `${url}/kv/lost`);
  return Buffer.from(backup);
}
