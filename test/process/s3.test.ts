/** Archives and single backups on a real S3 server, with faults between the two. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { randomBytes, randomUUID } from "node:crypto";
import type { CommandError } from "#base/process/exit-code.ts";
import { isS3Archive, S3Store } from "#tools/cli/archive/s3-store.ts";
import { type BucketOptions, openBucket } from "#tools/cli/s3/bucket.ts";
import {
  atFirst,
  halfBody,
  NEVER,
  type S3Fault,
  s3Error,
  startS3Proxy,
} from "../support/faults/s3-proxy.ts";
import { call } from "../support/http/call.ts";
import { freePort } from "../support/processes/free-port.ts";
import { runKvnode, startKvnode } from "../support/processes/kvnode-process.ts";
import { type Group, startGroup } from "../support/processes/leader-group.ts";
import {
  BUCKET,
  HAS_S3,
  type S3Server,
  s3Env,
  s3Options,
  startS3,
} from "../support/processes/s3-server.ts";
import { FAST_ROOT, temporaryDirectories } from "../support/runner/temporary-directory.ts";
import { serveLocally } from "../support/stand-ins/local-server.ts";

const FOLDER = "00000001/";
const NAME = `${FOLDER}00000000.kvlog`;
const BYTES = randomBytes(10_000);
const newDirectory = temporaryDirectories(FAST_ROOT);
let s3: S3Server;

beforeAll(async () => {
  if (HAS_S3) s3 = await startS3(newDirectory());
});
afterAll(() => s3?.[Symbol.asyncDispose]());

const newPlace = () => `s3://${BUCKET}/${randomUUID()}`;

function storeAt(place = newPlace(), options: BucketOptions = {}): S3Store {
  return new S3Store(place, { ...s3Options(s3.endpoint), ...options });
}

/** A new store, and a way to it that has the fault. */
function storeBehind(fault: S3Fault, options?: BucketOptions) {
  const [place, proxy] = [newPlace(), startS3Proxy(s3.endpoint, fault)];
  const faulty = storeAt(place, { endpoint: proxy.endpoint, ...options });
  return { ...proxy, faulty, direct: storeAt(place) };
}

async function failureOf(action: () => unknown): Promise<string> {
  const error = await Promise.try(action).then(
    () => expect.unreachable(),
    (thrown: CommandError) => thrown,
  );
  expect(Bun.inspect(error.cause) + error.message).not.toMatch(/secret-of-admin|X-Amz/);
  return `${error.exitCode}: ${error.message}`;
}

describe.if(HAS_S3)("an S3 store", () => {
  test("creates a file once, lists only its own, and deletes it", async () => {
    const place = `${newPlace()} ü+%?#&`;
    const store = storeAt(`${place}/`);
    await storeAt(`${place}2`).create(NAME, BYTES);
    await store.checkWritable();
    expect([await store.list(""), await store.get(NAME)]).toEqual([[], undefined]);
    expect(await store.create(NAME, BYTES)).toBe(true);
    expect(await store.create(NAME, Buffer.from("other"))).toBe(false);
    expect([await store.list(FOLDER), await store.get(NAME)]).toEqual([[NAME], BYTES]);
    expect(await store.list("")).toEqual([FOLDER]);
    await store.delete(NAME);
    await store.delete(NAME);
    expect(await store.list(FOLDER)).toEqual([]);
  });

  test("lets one of two racing writers create a file", async () => {
    const store = storeAt();
    const contents: Buffer[] = [BYTES, Buffer.from("other")];
    const won = await Promise.all(contents.map((bytes) => store.create(NAME, bytes)));
    expect(contents.filter((_, index) => won[index])).toEqual([(await store.get(NAME))!]);
  });

  test("lists more than a page, also if the second page fails at first", async () => {
    using it = storeBehind(atFirst(1, /continuation-token/, () => s3Error(503, "SlowDown")));
    const names = Array.from({ length: 1_010 }, (_, index) => FOLDER + (10_000 + index));
    for (let first = 0; first < names.length; first += 10) {
      const some = names.slice(first, first + 10);
      await Promise.all(some.map((name) => it.direct.create(name, Buffer.alloc(0))));
    }
    expect(await it.faulty.list(FOLDER)).toEqual(names);
  });

  const lostResponse: S3Fault = async (_, forward) => {
    await forward();
    return NEVER;
  };
  test.each<[string, RegExp, S3Fault]>([
    ["503 for a write", /^PUT/, () => s3Error(503, "SlowDown")],
    ["a conflict of two writes", /^PUT/, () => s3Error(409, "ConditionalRequestConflict")],
    ["a write whose response is lost", /^PUT/, lostResponse],
    ["503 for a read", /^GET.*kvlog/, () => new Response("busy", { status: 503 })],
    ["a read that hangs", /^GET.*kvlog/, () => NEVER],
    ["a body that stalls", /^GET.*kvlog/, halfBody("stall")],
    ["a body that breaks off", /^GET.*kvlog/, halfBody("break")],
    ["503 for a listing", /list-type/, () => new Response("busy", { status: 503 })],
    ["a listing that stalls", /list-type/, halfBody("stall")],
    ["a listing that breaks off", /list-type/, halfBody("break")],
    ["a deletion whose response is lost", /^DELETE/, lostResponse],
  ])("recovers from %s", async (_, matches, fault) => {
    let hits = 0;
    const counted: S3Fault = (...args) => {
      hits++;
      return fault(...args);
    };
    using it = storeBehind(atFirst(1, matches, counted), { timeoutMs: 1_000 });
    expect(await it.faulty.create(NAME, BYTES)).toBe(true);
    expect([await it.faulty.list(FOLDER), await it.faulty.get(NAME)]).toEqual([[NAME], BYTES]);
    await it.faulty.delete(NAME);
    expect([await it.direct.list(FOLDER), hits]).toEqual([[], 1]);
  });

  test("repeats an upload that hangs", async () => {
    using proxy = startS3Proxy(
      s3.endpoint,
      atFirst(1, /^PUT/, () => NEVER),
    );
    const options = { ...s3Options(proxy.endpoint), timeoutMs: 500 };
    const [bucket, key] = openBucket(newPlace(), options);
    await bucket.upload(key, () => new Blob([BYTES]).stream());
    expect(await bucket.get(key)).toEqual(BYTES);
  });

  test("sees another writer's file after a failed attempt", async () => {
    using it = storeBehind(atFirst(1, /^PUT/, () => s3Error(500, "InternalError")));
    await it.direct.create(NAME, Buffer.from("other"));
    expect(await it.faulty.create(NAME, BYTES)).toBe(false);
  });

  test("does not join the halves of two versions of an object", async () => {
    using it = storeBehind(async (request, forward) => {
      if (!request.headers.has("range")) return halfBody("break")(request, forward);
      await it.direct.delete(NAME);
      await it.direct.create(NAME, randomBytes(BYTES.length));
      return forward();
    });
    await it.direct.create(NAME, BYTES);
    expect(await failureOf(() => it.faulty.get(NAME))).toMatch(/^1: .* replaced while it was read/);
  });

  test.each<[string, S3Fault, RegExp]>([
    ["hangs", () => NEVER, /^3: .* does not respond \(timed out\)/],
    ["answers 503", () => s3Error(503, "SlowDown"), /^3: .* keeps failing/],
    ["is in another region", () => s3Error(301, "PermanentRedirect"), /^2: .* S3_REGION/],
    ["is full", () => s3Error(507, "XMinioStorageFull"), /^1: .* has no room/],
    ["is a web server", () => new Response("Not here", { status: 404 }), /^2: .* S3_ENDPOINT/],
  ])("gives up on a server that %s", async (_, fault, message) => {
    const timeoutMs = message.source.includes("timed out") ? 50 : 10_000;
    using it = storeBehind(fault, { timeoutMs, retryMs: 0 });
    const { faulty } = it;
    const actions = [
      () => faulty.list(FOLDER),
      () => faulty.get(NAME),
      () => faulty.create(NAME, Buffer.from("x")),
    ];
    for (const failure of await Promise.all(actions.map(failureOf))) {
      expect(failure).toMatch(message);
    }
  });

  test.each<[string, S3Fault]>([
    [
      "ignores",
      (request, forward) => {
        request.headers.delete("if-none-match");
        return forward();
      },
    ],
    ["rejects", atFirst(1, /^PUT/, () => s3Error(501, "NotImplemented"))],
  ])("refuses a server that %s If-None-Match", async (_, fault) => {
    using it = storeBehind(fault);
    expect(await failureOf(() => it.faulty.checkWritable())).toMatch(/^2: .* conditional writes/);
    expect(await it.direct.list("")).toEqual([]);
  });

  test("names a wrong setting, and its remedy", async () => {
    const check = (options: BucketOptions, place?: string) =>
      failureOf(() => storeAt(place, options).checkWritable());
    expect(await check({}, "s3://misspelled/a")).toMatch(/^2: .* no such bucket; create it/);
    expect(await check({ secretAccessKey: "wrong" })).toMatch(/^2: .* rejects the credentials/);
    expect(await check({ accessKeyId: "nobody" })).toMatch(/^2: .* rejects the credentials/);
    expect(await check(s3Options(s3.endpoint, "reader"))).toMatch(/^2: Can't write .* denies/);
    const [closed, { host }] = [`http://127.0.0.1:${freePort()}`, new URL(s3.endpoint)];
    expect(await check({ endpoint: closed })).toMatch(/^3: .* does not respond.* S3_ENDPOINT/);
    expect(await check({ endpoint: host })).toMatch(/^2: .* begin S3_ENDPOINT with http:/);
    for (const place of ["s3://", "s3://admin:secret-of-admin@vault/a", "s3://vault/../a"]) {
      expect(await check({}, place)).toMatch(/^2: Write an S3 address as/);
    }
  });

  test("tells an archive from an object, and is not created under an object's name", async () => {
    await s3.client.write("kinds/single", "x");
    await storeAt(`s3://${BUCKET}/kinds/archive`).create(NAME, BYTES);
    const isArchive = (key: string) => isS3Archive(`s3://${BUCKET}/${key}`, s3Options(s3.endpoint));
    const keys = ["kinds/archive", "kinds/archive/", "", "kinds/single", "kinds/arch"];
    expect(await Promise.all(keys.map(isArchive))).toEqual([true, true, true, false, false]);
    const store = storeAt(`s3://${BUCKET}/kinds/single`);
    expect(await failureOf(() => store.checkWritable())).toMatch(/^2: .* is an object/);
  });
});

/** Together they need several parts of an upload. */
const LARGE = Array.from({ length: 30 }, () => randomBytes(450_000).toString("base64"));
let group: Group;

const newNode = () => startGroup({ followers: 0, env: { WRITE_QUORUM: "0" } });
const envWith = (env?: Record<string, string>) => {
  return { ...s3Env(s3.endpoint), KVNODE_URL: group.leader.url, ...env };
};
const wordsOf = (line: string) => line.replace("@", `s3://${BUCKET}/`).split(" ");

/** `@` stands for the bucket. */
function run(line: string, env?: Record<string, string>) {
  return runKvnode(wordsOf(line), { env: envWith(env) });
}

/** Restores into a new node, and returns the values of the keys. */
async function restored(line: string, keys: readonly string[]): Promise<unknown[]> {
  await using target = await newNode();
  const KVNODE_URL = target.leader.url;
  expect(await run(line, { ...s3Env(s3.endpoint, "reader"), KVNODE_URL })).toMatchObject({
    code: 0,
  });
  const values = keys.map(async (key) => (await call("GET", `${KVNODE_URL}/kv/${key}`)).body.value);
  return await Promise.all(values);
}

describe.if(HAS_S3)("the commands on S3", () => {
  beforeAll(async () => {
    group = await newNode();
    for (const [index, value] of LARGE.entries()) {
      await call("PUT", `${group.leader.url}/kv/${index}`, { value });
    }
  });
  afterAll(() => group.stop());

  test("what is missing or damaged is named", async () => {
    await s3.client.write("folder/damaged", "{}\n");
    const cases = [
      ["restore --verify @missing", /missing can't be read: there is no such backup/],
      ["restore --verify @folder/damaged", /folder\/damaged is not a/],
      ["backup @folder", /folder is a folder/],
      ["backup @", /is a folder/],
      ["backup s3://misspelled/a", /no such bucket/],
      ["backup @a", /no credentials; set S3_ACCESS_KEY_ID/, { S3_ACCESS_KEY_ID: "" }],
    ] as const;
    for (const [line, message, env] of cases) {
      expect(await run(line, env)).toMatchObject({
        code: 2,
        stderr: expect.stringMatching(message),
      });
    }
  });

  test("an archive outlasts lost responses, and is restored", async () => {
    await using source = await newNode();
    const fault = atFirst(2, /^PUT.*kvlog/, async (_, forward) => {
      await forward();
      return s3Error(500, "InternalError");
    });
    using proxy = startS3Proxy(s3.endpoint, fault);
    const env = envWith({ ...s3Env(proxy.endpoint), KVNODE_URL: source.leader.url });
    const writer = startKvnode(wordsOf("backup --follow @archive"), { env });
    const untilArchived = (ms: number) =>
      writer.until(
        async () => {
          return (
            Date.parse(JSON.parse((await run("backup --status @archive --json")).stdout).newest) >
            ms
          );
        },
        { intervalMs: 1_000, timeoutMs: 60_000 },
      );
    await untilArchived(0);
    await call("PUT", `${source.leader.url}/kv/price`, { value: "7" });
    await untilArchived(Date.now());
    expect(await writer.stop()).toMatchObject({ code: 0 });
    expect(await run("restore --verify @archive")).toMatchObject({ code: 0 });
    expect(await restored("restore @archive --at latest", ["price"])).toEqual(["7"]);
  });

  test.each([
    ["plain.kvbackup", "7b22"],
    ["packed.gz", "1f8b"],
    ["packed.zst", "28b5"],
  ])("the backup %s needs only the right to write, and is restored", async (key, magic) => {
    const saved = await run(`backup @${key}`, s3Env(s3.endpoint, "uploader"));
    expect(saved).toMatchObject({ code: 0, stderr: "Saved 30 entries.\n" });
    expect((await s3.client.file(key).slice(0, 2).bytes()).toHex()).toBe(magic);
    const values = await restored(`restore @${key}`, Object.keys(LARGE));
    expect(Bun.deepEquals(values, LARGE)).toBe(true);
  });

  test.each([1_000, 12_000_000])(
    "a backup cut off after %d bytes replaces nothing",
    async (end) => {
      const cutting = serveLocally(async ({ url }) => {
        const response = await fetch(group.leader.url + new URL(url).pathname);
        return url.endsWith("/backup")
          ? new Response((await response.bytes()).slice(0, end), {
              headers: { "content-type": response.headers.get("content-type")! },
            })
          : response;
      });
      await s3.client.write("good.zst", "earlier");
      const { code, stderr } = await run("backup @good.zst", { KVNODE_URL: cutting.url.origin });
      await cutting.stop(true);
      expect([code, stderr]).toEqual([3, expect.stringContaining("ended before it was complete")]);
      expect(await s3.client.file("good.zst").text()).toBe("earlier");
    },
  );

  test("a backup starts over after 503", async () => {
    const fault = atFirst(4, /partNumber=1/, () => s3Error(503, "SlowDown"));
    using proxy = startS3Proxy(s3.endpoint, fault);
    expect(await run("backup @again", s3Env(proxy.endpoint))).toMatchObject({ code: 0 });
    expect((await run("restore --verify @again")).stdout).toContain("complete backup: 30 entries");
  });

  test("a command exits although a request that it can't cancel still hangs", async () => {
    using proxy = startS3Proxy(
      s3.endpoint,
      atFirst(1, /list-type/, () => NEVER),
    );
    const { code } = await run("backup @hung --timeout 5s", s3Env(proxy.endpoint));
    expect(code).toBe(0);
  });
});
