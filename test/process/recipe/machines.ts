/**
 * Emulates the machines from the deployment, upgrade, recovery and resizing docs on this host.
 * Each one has its own root directory and port. The documented commands run unchanged except for
 * host names and paths; only `ssh`, `sudo` and `systemctl` are emulated, the last by reading the
 * unit from `deploy/`.
 */
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { invariant } from "#base/invariant.ts";
import { freePorts } from "../../support/processes/free-port.ts";
import { KVNODE_COMMAND, startKvnode } from "../../support/processes/kvnode-process.ts";
import { Nodes } from "../../support/processes/nodes.ts";

const ROOT = resolve(import.meta.dir, "../../..");
const PAGES = ["deploy", "upgrade", "recovery", "members", "kubernetes-manifests"];
const UNIT = "/etc/systemd/system/kvnode.service";
/** Matches the start of an absolute path that must be moved under a machine's root directory. */
const OWN_PATH = /(?<![\w./])\/(?=(?:etc|usr\/local|var\/lib)\/)/g;

/** The shell blocks under a heading of the docs, each as a list of lines. */
export function commandsUnder(heading: string, pages = PAGES): readonly (readonly string[])[] {
  const texts = pages.map((name) => readFileSync(join(ROOT, `docs/operate/${name}.md`), "utf8"));
  const [, rest = ""] = texts.join("\n## \n").split(`# ${heading}\n`);
  const section = rest.split(/^#{2,} /m)[0] ?? "";
  const blocks = [...section.matchAll(/^```sh\n([\s\S]*?)^```/gm)];
  if (blocks.length === 0) throw new Error(`no commands under "${heading}"`);
  return blocks.map(([, text = ""]) => text.trim().split("\n"));
}

export class Machines {
  readonly #directory: string;
  /** Ports by documented address, such as `db1:5000`. */
  readonly #ports: ReadonlyMap<string, number>;
  readonly #nodes = new Nodes();
  /** The `export` lines so far, which later commands inherit. */
  readonly #exports: string[] = [];

  constructor(directory: string, addresses: readonly string[]) {
    this.#directory = directory;
    const ports = freePorts(addresses.length);
    this.#ports = new Map(addresses.map((address, at) => [address, ports[at] ?? 0]));
    const words = KVNODE_COMMAND.map((word) => `'${word}'`).join(" ");
    writeFileSync(join(directory, "kvnode"), `#!/bin/sh\nexec ${words} "$@"\n`);
    chmodSync(join(directory, "kvnode"), 0o755);
    for (const name of this.names) {
      for (const path of ["etc/systemd/system", "usr/local/bin", "var/lib/kvnode"]) {
        mkdirSync(join(directory, name, path), { recursive: true });
      }
    }
  }

  /** Stands in for the guide's credentials, in tests whose clients send no password. */
  omitPassword(): void {
    writeFileSync(join(this.#directory, "secrets.env"), `PEER_SECRET=${crypto.randomUUID()}\n`);
  }

  get names(): readonly string[] {
    return [...this.#ports.keys()].map((address) => address.split(":")[0] as string);
  }

  /** The real URL of a machine such as `db1`. */
  urlOf(name: string): string {
    return `http://127.0.0.1:${this.#portOf(name)}`;
  }

  pathOf(name: string, path: string): string {
    return join(this.#directory, name, path);
  }

  /** Runs documented commands in order, on the machine `here` or on the one that `ssh` names. */
  async run(lines: readonly string[], here = "db1"): Promise<string> {
    let output = "";
    for (const line of lines) {
      const [command = ""] = line.split(/\s+#/);
      const [, there = here, words = ""] = /^(?:ssh (\w+) )?(?:sudo )?(.*)$/.exec(command) ?? [];
      const [, action] =
        /^systemctl (start|stop|restart|enable|disable)(?: --now)? kvnode$/.exec(words) ?? [];
      if (words.startsWith("export ")) this.#exports.push(words);
      else if (action === undefined) output += await this.#shell(words, there);
      else {
        if (action !== "start" && action !== "enable") await this.#nodes.end([there]);
        if (action !== "stop" && action !== "disable") this.#start(there);
      }
    }
    return output;
  }

  /** Kills a machine's node, as a power failure would. */
  async lose(name: string): Promise<void> {
    await this.#nodes.kill([name]);
  }

  async end(): Promise<void> {
    await this.#nodes.end(this.names);
  }

  async #shell(words: string, name: string): Promise<string> {
    const line = this.#translate(words, name).replaceAll(" deploy/", ` ${ROOT}/deploy/`);
    // The commands delete and overwrite files, so they must never touch a real path on this host.
    const outside = [...line.matchAll(/(?<=[\s=])\/[^\s=]*/g)].map(([path]) => path);
    const isOurs = (path: string) => path.startsWith(`${this.#directory}/`);
    const isRead = (path: string) => path.startsWith(`${ROOT}/deploy/`);
    invariant(
      outside.every((path) => isOurs(path) || isRead(path)),
      `${line} stays inside the test directory`,
    );
    const PATH = [this.#directory, process.env.PATH].join(delimiter);
    const env = { ...process.env, PATH };
    const script = [...this.#exports, line].join("\n");
    const shell = Bun.spawn(["sh", "-c", script], { cwd: this.#directory, env, stderr: "pipe" });
    const texts = [new Response(shell.stdout).text(), new Response(shell.stderr).text()];
    const [stdout = "", stderr = ""] = await Promise.all(texts);
    if ((await shell.exited) !== 0) throw new Error(`${line}\n${stdout}${stderr}`);
    return stdout;
  }

  #start(name: string): void {
    const unit = this.#linesOf(name, UNIT);
    const valuesOf = (key: string) => unit.flatMap((line) => line.split(`${key}=`)[1] ?? []);
    const own = unit
      .filter((line) => line.startsWith("Environment="))
      .map((line) => line.slice(12));
    const shared = valuesOf("EnvironmentFile").flatMap((file) =>
      this.#linesOf(name, file.replace(/^-/, "")),
    );
    const settings = [...own, ...shared].filter((line) => /^[A-Z_]+=/.test(line));
    const env = Object.fromEntries(
      settings.map((line) => {
        const [key = "", ...value] = this.#translate(line, name).split("=");
        return [key, value.join("=")];
      }),
    );
    const where = {
      HOST: "127.0.0.1",
      PORT: String(this.#portOf(name)),
      REDIS_PORT: String(freePorts(1)[0]),
    };
    const command = valuesOf("ExecStart").map((path) => this.#translate(path, name));
    this.#nodes.add(name, startKvnode([], { command, env: { ...env, ...where } }));
  }

  #linesOf(name: string, file: string): readonly string[] {
    return readFileSync(this.pathOf(name, file), "utf8").split("\n");
  }

  #portOf(name: string): number {
    return [...this.#ports].find(([address]) => address.startsWith(`${name}:`))?.[1] ?? 0;
  }

  #translate(text: string, name: string): string {
    let translated = text.replaceAll("%H", name);
    for (const [address, port] of this.#ports) {
      translated = translated.replaceAll(address, `127.0.0.1:${port}`);
    }
    return translated.replace(OWN_PATH, `${this.pathOf(name, "")}/`);
  }
}
