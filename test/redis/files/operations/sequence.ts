/**
 * One random sequence of operations on two directories. The oracle always runs Redis, and the
 * subject switches between Redis and kvnode. The data is a list to which each write appends.
 */
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type Random, randomBelow } from "#base/random.ts";
import { createSeededRandom } from "#playground/simulation/seeded-random.ts";
import {
  choicesIn,
  launch,
  runShell,
  type Server,
  type ServerOptions,
  start,
} from "../../../support/processes/beside-files.ts";
import { REFERENCES } from "../../../support/processes/references.ts";
import type { SeededSequence } from "../../../support/runner/sequences.ts";
import { waitUntil } from "../../../support/runner/wait-until.ts";
import { disturb } from "./disturbances.ts";
import { allowedAtStart, type Configuration, type LastRun, persists } from "./expectation.ts";
import { Subject } from "./subject.ts";
import type { User } from "./users.ts";
import {
  AOF,
  contentsOf,
  copyVolume,
  holds,
  type Name,
  RDB,
  RESTORES,
  replaceVolume,
} from "./volumes.ts";

const REDIS = { program: REFERENCES["Redis 7.4"].program };
const ROUNDS = 7;
const SIDES = ["oracle", "subject"] as const;
type Pair<T> = Record<(typeof SIDES)[number], T>;

interface Backup extends Pair<string> {
  readonly last: LastRun | undefined;
  /** Whether it may be unpacked over a used volume, because kvnode had just stopped or saved. */
  readonly isSettled: boolean;
}

const dataOf = (server: Server) => server.ask("LRANGE data 0 -1") as Promise<string[]>;

function flagsOf({ appendOnly, hasSaveRules }: Configuration): string[] {
  const save = hasSaveRules ? "3600 1" : "";
  // Redis acts on a signal and notices the end of a rewrite only at its next tick.
  return ["--appendonly", appendOnly ? "yes" : "no", "--save", save, "--hz", "500"];
}

export class Sequence implements SeededSequence {
  /** What has happened, for the report of a failure and for statistics. */
  readonly steps: string[] = [];
  readonly #random: Random;
  readonly #newDirectory: () => string;
  readonly #directories: Pair<string>;
  readonly #backups: Backup[] = [];
  readonly #user: User;
  #config: Configuration;
  #last: LastRun | undefined;
  #isSettled = false;
  #isKvnode = false;
  #hasWritten = false;
  #savedIn: Name[] = [];
  /** The RDB file that the operator has put beside the running subject, and the one before it. */
  #replaced: { readonly put: string | undefined; readonly own: string | undefined } | undefined;

  constructor(seed: number, newDirectory: () => string, users: readonly User[]) {
    this.#random = createSeededRandom(seed);
    this.#newDirectory = newDirectory;
    this.#directories = { oracle: newDirectory(), subject: newDirectory() };
    this.#config = this.#anyConfiguration();
    this.#user = this.#pick(users);
    this.steps.push(`kvnode runs as ${this.#user.name}`);
  }

  async run(): Promise<void> {
    for (let round = 0; round < ROUNDS; round++) await this.#round();
  }

  /** Starts both servers, compares them, uses and ends them, and then changes their files. */
  async #round(): Promise<void> {
    this.#isKvnode = this.#pick([true, true, true, false]);
    this.steps.push(`start ${this.#isKvnode ? "kvnode" : "Redis"} ${JSON.stringify(this.#config)}`);
    await using oracle = await start(this.#directories.oracle, flagsOf(this.#config), REDIS);
    const expected = await dataOf(oracle);
    await using subject = await (this.#isKvnode ? this.#kvnode(expected) : this.#redis(expected));
    const data = await dataOf(subject);
    // After a difference that is allowed, the oracle continues from the subject's data.
    if (!Bun.deepEquals(data, expected)) {
      await oracle.ask("DEL data");
      if (data.length > 0) await oracle.ask(`RPUSH data ${data.join(" ")}`);
    }
    [this.#hasWritten, this.#savedIn, this.#replaced] = [false, [], undefined];
    for (let left = this.#pick([0, 2, 3, 5]); left > 0; left--) {
      await this.#use({ oracle, subject });
      if (this.#pick([true, false, false, false, false])) await this.#archive();
    }
    const mayDisturb = this.#isKvnode && persists(this.#config);
    const ending = this.#pick(["restore", "disturb", "plain", "plain"]);
    if (ending === "restore") this.#restoreWhileRunning();
    if (ending === "disturb" && mayDisturb) await this.#disturb({ oracle, subject });
    else await this.#end({ oracle, subject });
    for (let left = this.#pick([0, 1, 2, 3]); left > 0; left--) this.#operate();
  }

  async #kvnode(expected: readonly string[]): Promise<Server> {
    const allowed = allowedAtStart(this.#directories.subject, this.#config, this.#last);
    const results = [
      allowed.keep && this.#last?.data,
      allowed.load && expected,
      allowed.load && allowed.mayLoadRdb && (await this.#loadedByRedis(false)),
    ];
    const server = await this.#tryStart();
    if (typeof server === "string") {
      this.steps.push("kvnode refuses");
      expect(allowed.refuse, server).toBeTrue();
      return await this.#tryEach(this.#choicesOf(server));
    }
    const data = await dataOf(server);
    expect(results, server.stdout()).toContainEqual(data);
    this.steps.push(Bun.deepEquals(data, expected) ? "equal data" : "kvnode has later writes");
    return server;
  }

  #choicesOf(message: string): Choice[] {
    const { keep, load } = choicesIn(message);
    const last = this.#last;
    const loading = async () => {
      runShell(load);
      this.#last = undefined;
      const { subject } = this.#directories;
      return await this.#loadedByRedis(this.#config.appendOnly && holds(subject, AOF));
    };
    if (last === undefined) return [loading];
    const keeping = async () => {
      if (!persists(this.#config)) return await this.#startAndStop(last.appendOnly);
      runShell(keep);
      return last.data;
    };
    return [loading, keeping];
  }

  async #redis(expected: readonly string[]): Promise<Server> {
    const { subject } = this.#directories;
    const server = await this.#tryStart(REDIS);
    if (typeof server !== "string") {
      expect(await dataOf(server)).toEqual([...expected]);
      this.steps.push("equal data");
      return server;
    }
    this.steps.push("Redis refuses");
    const [, command, file] = /run (truncate -s \d+) on this file.* file (\S+)/.exec(server) ?? [];
    expect(command, server).toBeDefined();
    const accepting = async () => {
      runShell(`${command} ${AOF}/${file}`, subject);
      return await this.#loadedByRedis(true);
    };
    const hasKvnodeData = this.#last !== undefined;
    return await this.#tryEach([
      accepting,
      ...(hasKvnodeData ? [() => this.#startAndStop(true)] : []),
    ]);
  }

  /** Takes each advised action from the same state, and continues from a random one. */
  async #tryEach(choices: Choice[]): Promise<Server> {
    const before = this.#backUp();
    let server: Server | undefined;
    for (const choose of this.#pick([choices, choices.toReversed()])) {
      await server?.stop("SIGKILL");
      for (const side of SIDES) this.#undo(side, before);
      const expected = await choose();
      const options = this.#isKvnode ? this.#asUser() : REDIS;
      server = await start(this.#directories.subject, flagsOf(this.#config), options);
      expect(await dataOf(server)).toEqual([...expected]);
      this.steps.push("an advised action works");
    }
    return server as Server;
  }

  /** The oracle is running, so its open append-only files must stay in place. */
  #undo(side: keyof Pair<string>, backup: Backup): void {
    this.#last = backup.last;
    if (side === "subject") replaceVolume(this.#directories.subject, backup.subject);
    else this.#giveOracleFiles(backup.oracle);
  }

  #giveOracleFiles(from: string): void {
    for (const name of this.#config.appendOnly ? ([RDB] as const) : ([RDB, AOF] as const)) {
      const copy = holds(from, name) ? RESTORES.cp(from, name) : "true";
      const hasMarker = name === AOF && contentsOf(from).hasMarker;
      if (!hasMarker) runShell(`rm -rf ${name} && ${copy}`, this.#directories.oracle);
    }
  }

  /** The advice "start and stop kvnode once". Resolves to the data that the files then have. */
  async #startAndStop(appendOnly: boolean): Promise<readonly string[]> {
    const { subject } = this.#directories;
    const config = { appendOnly, hasSaveRules: true };
    const allowed = allowedAtStart(subject, config, this.#last);
    let server = await this.#tryStart(this.#asUser(), config);
    if (typeof server === "string") {
      expect(allowed.refuse, server).toBeTrue();
      runShell(choicesIn(server).keep);
      server = await start(subject, flagsOf(config), this.#asUser());
    }
    const data = await dataOf(server);
    if (!allowed.load) expect<unknown>(data).toEqual(this.#last?.data);
    expect(await server.stop()).toMatchObject({ code: 0 });
    const saved = { savedIn: [RDB] as Name[], hasUnsavedWrites: false, isDiscarded: false };
    this.#last = { ...saved, data, appendOnly, contents: contentsOf(subject) };
    this.#giveOracleFiles(subject);
    return data;
  }

  /** Resolves to the server, or to what it said before it exited. */
  async #tryStart(
    options: ServerOptions = this.#asUser(),
    config = this.#config,
  ): Promise<Server | string> {
    const server = launch(this.#directories.subject, flagsOf(config), options);
    let said: string | undefined;
    void server.finished.then(({ stdout, stderr }) => (said = stderr || stdout));
    await waitUntil(() => said !== undefined || server.stdout().includes("Ready to accept"));
    return said ?? server;
  }

  /** Gives kvnode's user the files that the operator and Redis have written. */
  #asUser(): ServerOptions {
    this.#user.own(this.#directories.subject);
    return this.#user.launch;
  }

  /** Redis has no equal of kvnode's data directory, so the oracle continues from kvnode's files. */
  async #disturb(servers: Pair<Server>): Promise<void> {
    await servers.oracle.stop("SIGKILL");
    const { oracle, subject: volume } = this.#directories;
    await using subject = new Subject({
      ...{ volume, flags: flagsOf(this.#config), user: this.#user, steps: this.steps },
      newDirectory: this.#newDirectory,
      pick: (values) => this.#pick(values),
    });
    [subject.server, subject.data] = [servers.subject, await dataOf(servers.subject)];
    await disturb(subject);
    await subject.ask("SAVE");
    await subject.stop();
    const { appendOnly } = this.#config;
    // Append-only files that kvnode does not use would differ between the two sides.
    if (!appendOnly) runShell(`rm -rf ${AOF}`, volume);
    replaceVolume(oracle, volume);
    runShell("rm -rf kvnode*", oracle);
    [this.#hasWritten, this.#savedIn] = [false, this.#configuredFiles()];
    this.#record(subject.data, "SIGTERM");
  }

  /** What Redis makes of the subject's files. */
  async #loadedByRedis(appendOnly: boolean): Promise<string[]> {
    const copy = this.#newDirectory();
    replaceVolume(copy, this.#directories.subject);
    await using redis = await start(copy, flagsOf({ appendOnly, hasSaveRules: false }), REDIS);
    return await dataOf(redis);
  }

  async #use(servers: Pair<Server>): Promise<void> {
    const write = `RPUSH data ${this.steps.length}`;
    const rare = this.#pick(["FLUSHALL", "BGREWRITEAOF", "live backup", "live backup"]);
    const step = this.#pick([write, write, write, "SAVE", rare]);
    this.steps.push(step);
    for (const server of Object.values(servers)) {
      await server.ask(step === "live backup" ? "SAVE" : step);
      await server.until(async () => (await server.info("aof_rewrite_in_progress")) === "0");
    }
    this.#hasWritten = step === write;
    this.#savedIn = step === "SAVE" || step === "live backup" ? this.#configuredFiles() : [];
    if (step !== "live backup") return;
    this.#record(await dataOf(servers.subject), "SIGKILL");
    this.#backups.push(this.#backUp());
  }

  /** A script takes the RDB file away from the running servers. */
  async #archive(): Promise<void> {
    this.#onBothSides("archive while running", () => `rm -f ${RDB}`);
    if (!this.#isKvnode || !persists(this.#config)) return;
    const ledger = join(this.#directories.subject, "kvnode-data", "kvnode.ledger");
    await waitUntil(() => !readFileSync(ledger, "utf8").includes('"rdb '));
    // Beside append-only files that it has not loaded, kvnode counts the writes as unsaved again.
    if (!this.#config.appendOnly && holds(this.#directories.subject, AOF)) this.#savedIn = [];
  }

  #restoreWhileRunning(): void {
    const backup = this.#pick(this.#backups) as Backup | undefined;
    if (backup === undefined || !SIDES.every((side) => holds(backup[side], RDB))) return;
    const own = contentsOf(this.#directories.subject)[RDB];
    const [program, command] = this.#pick(Object.entries(RESTORES));
    this.#onBothSides(`restore by ${program} while running`, (side) => command(backup[side], RDB));
    this.#replaced = { own, put: contentsOf(this.#directories.subject)[RDB] };
  }

  async #end({ oracle, subject }: Pair<Server>): Promise<void> {
    const data = await dataOf(subject);
    const how = this.#pick(["SIGTERM", "SIGTERM", "SIGKILL", "SIGKILL", "NOSAVE"] as const);
    this.steps.push(how);
    const end = (server: Server) => (how === "NOSAVE" ? server.shutDown(how) : server.stop(how));
    const rdbBefore = contentsOf(this.#directories.subject)[RDB];
    const { code, stderr } = await end(subject);
    if (how !== "SIGKILL") expect(code, stderr).toBe(0);
    const { appendOnly, hasSaveRules } = this.#config;
    // With appendonly, a stop of kvnode writes the RDB file even without save rules.
    const hasSaved = contentsOf(this.#directories.subject)[RDB] !== rdbBefore;
    if (how === "SIGTERM" && appendOnly && !hasSaveRules && hasSaved) await oracle.ask("SAVE");
    await end(oracle);
    if (how === "SIGTERM" && hasSaveRules) this.#savedIn = this.#configuredFiles();
    else if (how !== "SIGKILL" && appendOnly) this.#savedIn = [AOF];
    this.#record(data, how);
  }

  #record(data: readonly string[], how: "SIGTERM" | "SIGKILL" | "NOSAVE"): void {
    if (!this.#isKvnode || !persists(this.#config)) return;
    const { appendOnly } = this.#config;
    this.#isSettled = how !== "SIGKILL" || this.#savedIn.length > 0;
    const contents = contentsOf(this.#directories.subject);
    const replaced = this.#replaced;
    if (replaced !== undefined && contents[RDB] === replaced.put) contents[RDB] = replaced.own;
    this.#last = {
      data,
      appendOnly,
      savedIn: this.#savedIn,
      hasUnsavedWrites: this.#hasWritten && this.#savedIn.length === 0,
      isDiscarded: how === "NOSAVE" && !appendOnly,
      contents,
    };
  }

  /** One change while both servers are down. */
  #operate(): void {
    const backup = this.#pick(this.#backups) as Backup | undefined;
    const restore = backup === undefined ? "back up" : this.#pick(["file", "file", "volume"]);
    const kind = this.#pick(["back up", "configure", "remove", restore, restore]);
    const name = this.#pick(this.#config.appendOnly ? [AOF, AOF, RDB] : [RDB, RDB, AOF]) as Name;
    if (kind === "back up") {
      this.steps.push(kind);
      this.#backups.push(this.#backUp());
    } else if (kind === "configure") this.#config = this.#anyConfiguration();
    else if (kind === "remove") {
      const names = this.#pick([name, `${RDB} ${AOF}`]);
      this.#onBothSides(`remove ${names}`, () => `rm -rf ${names}`);
    } else if (kind === "volume") this.#restoreVolume(backup as Backup);
    else if (backup !== undefined && SIDES.every((side) => holds(backup[side], name))) {
      const [program, command] = this.#pick(Object.entries(RESTORES));
      const step = `restore ${name} by ${program} from ${this.#backups.indexOf(backup)}`;
      this.#onBothSides(step, (side) => command(backup[side], name));
    }
  }

  #restoreVolume(backup: Backup): void {
    const isOverUsed = backup.isSettled && backup.last !== undefined && this.#pick([true, false]);
    const step = `${isOverUsed ? "unpack over" : "replace"} the volume`;
    this.#onBothSides(`${step} from ${this.#backups.indexOf(backup)}`, (side) => {
      return `${isOverUsed ? "" : "rm -rf ./* && "}${RESTORES.tar(backup[side], ".")}`;
    });
    [this.#last, this.#isSettled] = [backup.last, backup.isSettled && !isOverUsed];
  }

  #onBothSides(step: string, commandFor: (side: keyof Pair<string>) => string): void {
    this.steps.push(step);
    for (const side of SIDES) runShell(commandFor(side), this.#directories[side]);
  }

  #backUp(): Backup {
    const copies = { oracle: this.#newDirectory(), subject: this.#newDirectory() };
    for (const side of SIDES) copyVolume(this.#directories[side], copies[side]);
    return { ...copies, last: this.#last, isSettled: this.#isSettled };
  }

  #configuredFiles(): Name[] {
    return this.#config.appendOnly ? [RDB, AOF] : [RDB];
  }

  #anyConfiguration(): Configuration {
    const hasSaveRules = this.#pick([true, true, true, false]);
    return { appendOnly: this.#pick([true, false]), hasSaveRules };
  }

  #pick<T>(values: readonly T[]): T {
    return values[randomBelow(this.#random, values.length)] as T;
  }
}

/** Takes an advised action, and resolves to the data that the next start must have. */
type Choice = () => Promise<readonly string[]>;
