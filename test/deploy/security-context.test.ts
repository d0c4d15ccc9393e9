/** Runs the executable under the pods' security context, which is set up without a container. */
import { expect, test } from "bun:test";
import { chmodSync, chownSync, copyFileSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { call } from "../support/http/call.ts";
import { untilReady } from "../support/http/until-answer.ts";
import { freePort } from "../support/processes/free-port.ts";
import { startKvnode } from "../support/processes/kvnode-process.ts";
import { has, succeeds } from "../support/runner/needs.ts";
import { temporaryDirectories } from "../support/runner/temporary-directory.ts";

const BINARY = process.env.KVNODE_BINARY;
const USER = 10_001;
const newDirectory = temporaryDirectories();
const canIsolate = has("root", succeeds("unshare", "--mount", "true")) && has("setpriv");

/** Runs in its own mount namespace, where only the volume ($1) stays writable. */
const RESTRICT = `
  set -e
  volume=$1; shift
  mount --bind "$volume" "$volume"
  for path in / /tmp /var/tmp /dev/shm; do
    if mountpoint -q $path; then mount -o remount,bind,ro $path; fi
  done
  exec setpriv --reuid ${USER} --regid ${USER} --clear-groups --no-new-privs \
    --bounding-set -all --inh-caps -all "$@"`;

test.skipIf(BINARY === undefined || !canIsolate)(
  "a node works as an unknown user without capabilities, on a read-only root",
  async () => {
    const directory = newDirectory();
    const [program, volume] = [join(directory, "kvnode"), join(directory, "data")];
    chmodSync(directory, 0o755);
    copyFileSync(BINARY ?? "", program);
    // Set up a new volume the way `fsGroup` does.
    mkdirSync(join(volume, "lost+found"), { recursive: true });
    chownSync(volume, 0, USER);
    chmodSync(volume, 0o2775);
    const port = String(freePort());
    const url = `http://127.0.0.1:${port}`;
    const launch = {
      command: ["unshare", "--mount", "sh", "-c", RESTRICT, "sh", volume, program],
      env: { HOME: "/", HOST: "127.0.0.1", PORT: port, DATA_DIR: volume, WARM_UP: "100ms" },
      cwd: "/",
    };
    for (const [method, body] of [["PUT", { value: 1 }], ["GET"]] as const) {
      const node = startKvnode([], launch);
      await untilReady(url);
      expect((await call(method, `${url}/kv/key`, body)).status).toBe(200);
      node.kill("SIGTERM");
      expect(await node.finished).toMatchObject({ code: 0, stderr: "" });
    }
  },
);
