/** `kvnode redis-server` on a directory that real Redis servers use too. */
import { expect } from "bun:test";
import { execSync } from "node:child_process";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { runCommands } from "../data/redis-dataset.ts";
import { freePort, HOST } from "./free-port.ts";
import { KVNODE_COMMAND, type KvnodeProcess, type Launch, startKvnode } from "./kvnode-process.ts";

export interface Server extends KvnodeProcess, AsyncDisposable {
  readonly port: number;
  /** Splits the command at spaces. Rejects for an error reply. */
  ask(command: string): Promise<unknown>;
  /** Sends SHUTDOWN, and resolves when the process has ended. */
  shutDown(options?: string): KvnodeProcess["finished"];
  /** A field of INFO persistence. */
  info(field: string): Promise<string | undefined>;
}

export interface ServerOptions extends Pick<Launch, "env" | "command"> {
  /** A real server. By default, it is kvnode. */
  readonly program?: string;
}

/** It has Redis's default `save` rules, and is killed when it is disposed of. */
export function launch(
  directory: string,
  flags: string[] = [],
  options: ServerOptions = {},
): Server {
  const { program, env = {}, command = KVNODE_COMMAND } = options;
  const port = freePort();
  const args = ["--bind", HOST, "--port", `${port}`, "--dir", directory, ...flags];
  const server = program
    ? startKvnode([], { env, command: [program, ...args] })
    : startKvnode(["redis-server", ...args], { env, command });
  const ask = async (command: string) => (await runCommands(port, [command.split(" ")]))[0];
  return {
    ...server,
    port,
    ask,
    async shutDown(options = "") {
      await sendShutdown(port, options);
      return await server.finished;
    },
    info: async (field) => `${await ask("INFO persistence")}`.match(`${field}:(.*)\r`)?.[1],
    [Symbol.asyncDispose]: async () => void (await server.stop("SIGKILL")),
  };
}

/** An ordinary client would reconnect, and send the command again. */
export async function sendShutdown(port: number, options: string): Promise<void> {
  const socket = await Bun.connect({ hostname: HOST, port, socket: { data() {} } });
  socket.write(`SHUTDOWN ${options}\r\n`);
}

export async function start(...args: Parameters<typeof launch>): Promise<Server> {
  const server = launch(...args);
  await server.until(() => server.stdout().includes("Ready to accept"));
  return server;
}

/** Starts a server, runs the commands, and ends it. Resolves to the replies. */
export async function visit(
  directory: string,
  commands: readonly string[],
  options: ServerOptions & { readonly flags?: string[]; readonly signal?: NodeJS.Signals } = {},
) {
  await using server = await start(directory, options.flags, options);
  const replies = [];
  for (const command of commands) replies.push(await server.ask(command));
  const { code, stderr } = await server.stop(options.signal);
  if (options.signal === undefined && code !== 0) throw new Error(`exit ${code}: ${stderr}`);
  return replies;
}

/** Makes a server the only member of a group. */
export function memberEnv() {
  const port = freePort();
  return { KVNODE_PORT: `${port}`, KVNODE_MEMBERS: `${HOST}:${port}` };
}

/** The shell commands that a message offers for keeping kvnode's data, and for Redis's files. */
export function choicesIn(message: string) {
  const commands = [...message.matchAll(/run `([^`]+)`/g)].map(([, command = ""]) => command);
  const keeps = (command: string) => command.startsWith("touch ");
  return { keep: commands.find(keeps), load: commands.find((command) => !keeps(command)) };
}

export function runShell(command: string | undefined, directory?: string): void {
  if (command === undefined) throw new Error("The message offers no such command.");
  execSync(command, { cwd: directory });
}

/** Starts a server that must refuse, without changing Redis's files. Resolves to its message. */
export async function refusalOf(directory: string, flags: string[] = [], env = {}) {
  const files = redisFilesIn(directory);
  const { code, stderr } = await launch(directory, flags, { env }).finished;
  expect({ code, files: redisFilesIn(directory) }).toEqual({ code: 2, files });
  return stderr;
}

/** The contents of all files by their relative paths, except kvnode's own. */
export function redisFilesIn(directory: string): Record<string, string> {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" }).filter(
    (path) => !path.startsWith("kvnode") && statSync(join(directory, path)).isFile(),
  );
  return Object.fromEntries(paths.map((it) => [it, readFileSync(join(directory, it), "latin1")]));
}

export function foldersIn(directory: string, prefix: string): string[] {
  return readdirSync(directory).flatMap((it) => (it.startsWith(prefix) ? join(directory, it) : []));
}
