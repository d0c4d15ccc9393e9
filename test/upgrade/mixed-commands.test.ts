/** Redis commands whose new forms a leader of the previous release could not read. */
import { expect, test } from "bun:test";
import { dial, redisNodes } from "../redis/nodes.ts";
import { OK } from "../redis/wire.ts";
import { freePort } from "../support/processes/free-port.ts";
import { PATIENT } from "../support/processes/guarded-nodes.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { commandOf, PREVIOUS, useReleases } from "./releases.ts";

const { nodes } = redisNodes();

test.if(useReleases([PREVIOUS]))(
  "Unix times reach an older leader, and WAITAOF is refused",
  async () => {
    const follower = nodes.start({ ...PATIENT, ROLE: "follower" });
    const env = { ...PATIENT, HOST: "127.0.0.1", PORT: `${freePort()}`, FOLLOWERS: follower.url };
    const leader = startKvnode(["serve"], { command: commandOf(PREVIOUS), env });
    using _leader = { [Symbol.dispose]: () => leader.kill("SIGKILL") };
    await nodes.ready(follower);
    using wire = dial(follower);
    const lines = [
      "SET k 1 EXAT 4000000000",
      `EXPIREAT k ${Date.now()} GT`,
      "EXPIREAT k 4000000000 LT",
    ];
    expect(await wire.oneByOne(lines)).toEqual([OK, ":1\r\n", ":1\r\n"]);
    expect(await wire.ask("WAITAOF 0 1 0")).toMatch(/^-ERR unknown command 'WAITAOF', .*upgrade/);
  },
);
