/** A real S3 server, SeaweedFS, on free ports. Tests that use it need `HAS_S3`. */
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { has } from "../runner/needs.ts";
import { freePorts, HOST } from "./free-port.ts";
import { startKvnode } from "./kvnode-process.ts";

export const HAS_S3 = has("weed");
export const BUCKET = "vault";

/** Each user's name is its access key. */
const RIGHTS = {
  admin: ["Admin", "Read", "Write", "List"],
  reader: ["Read", "List"],
  uploader: ["Write"],
};
export type S3User = keyof typeof RIGHTS;

export interface S3Server extends AsyncDisposable {
  readonly endpoint: string;
  /** For BUCKET, with all rights. */
  readonly client: Bun.S3Client;
}

export function s3Options(endpoint: string, user: S3User = "admin") {
  return { endpoint, accessKeyId: user, secretAccessKey: `secret-of-${user}` };
}

export function s3Env(endpoint: string, user?: S3User): Record<string, string> {
  const { accessKeyId, secretAccessKey } = s3Options(endpoint, user);
  return {
    S3_ENDPOINT: endpoint,
    S3_ACCESS_KEY_ID: accessKeyId,
    S3_SECRET_ACCESS_KEY: secretAccessKey,
  };
}

/** Resolves when the bucket BUCKET accepts writes, which takes about 17 s. */
export async function startS3(directory: string): Promise<S3Server> {
  const identities = Object.entries(RIGHTS).map(([name, actions]) => {
    return { name, actions, credentials: [{ accessKey: name, secretKey: `secret-of-${name}` }] };
  });
  const config = join(directory, "s3.json");
  writeFileSync(config, JSON.stringify({ identities }));
  const names = ["s3", "master", "volume", "filer"].flatMap((it) => [
    `${it}.port`,
    `${it}.port.grpc`,
  ]);
  const ports = freePorts(names.length);
  const flags = [
    ...["-s3", `-s3.config=${config}`, "-s3.port.iceberg=0", `-dir=${directory}`],
    ...[`-ip=${HOST}`, `-ip.bind=${HOST}`, "-master.telemetry=false"],
    ...["-master.volumeSizeLimitMB=256", "-volume.max=100", "-volume.minFreeSpace=1MiB"],
    ...names.map((name, index) => `-${name}=${ports[index]}`),
  ];
  const server = startKvnode(flags, { command: ["weed", "server"], cwd: directory });
  const endpoint = `http://${HOST}:${ports[0]}`;
  const client = new Bun.S3Client({ ...s3Options(endpoint), bucket: BUCKET });
  // An administrator's first write creates the bucket. The second waits for the server's warm-up.
  for (const body of ["first", "second"]) {
    const url = client.presign("ready", { method: "PUT" });
    const put = () => fetch(url, { method: "PUT", body, signal: AbortSignal.timeout(2_000) });
    await server.until(async () => (await put()).ok, { timeoutMs: 90_000 });
  }
  return {
    endpoint,
    client,
    async [Symbol.asyncDispose]() {
      await server.stop("SIGKILL");
      // It has no flag for the place of most of its sockets.
      const own = new RegExp(`^seaweedfs-.*-(${ports.join("|")})\\.sock$`);
      for (const name of readdirSync("/tmp")) if (own.test(name)) rmSync(join("/tmp", name));
    },
  };
}
