/** Commands for `kvnode prove` that kill, start, freeze and resume a test's nodes. */
import { type GroupNode, startNode, stopAll } from "../processes/kvnode-process.ts";
import { serveLocally } from "../stand-ins/local-server.ts";

/** The fault actions. Each takes a node ID and resolves when it is done. */
export type FaultActions = Readonly<Record<string, (id: string) => unknown>>;

export interface FaultServer {
  /** `--kill COMMAND --start COMMAND …`. */
  readonly flags: readonly string[];
  /** The actions so far, such as `kill leader`. */
  readonly done: readonly string[];
  stop(): Promise<void>;
}

/** Starts a server through which the commands trigger these actions. */
export function startFaultServer(deeds: FaultActions): FaultServer {
  const done: string[] = [];
  const server = serveLocally(async (request) => {
    const [, deed = "", id = ""] = new URL(request.url).pathname.split("/");
    await deeds[deed]?.(id);
    done.push(`${deed} ${id}`);
    return new Response();
  });
  const commandOf = (deed: string) => {
    const ask = `process.exit((await fetch("${server.url}${deed}/{node}")).ok ? 0 : 1)`;
    return `'${process.execPath}' -e '${ask}'`;
  };
  return {
    flags: Object.keys(deeds).flatMap((deed) => [`--${deed}`, commandOf(deed)]),
    done,
    stop: () => server.stop(true),
  };
}

/** Lets these nodes be stopped and restarted one by one. */
export function restartable(started: readonly GroupNode[]) {
  const nodes = new Map(started.map((node) => [node.id, node]));
  const nodeOf = (id: string): GroupNode => {
    const node = nodes.get(id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  };
  return {
    kill: (id: string) => nodeOf(id).stop("SIGKILL"),
    start(id: string): void {
      nodes.set(id, startNode(nodeOf(id).env));
    },
    freeze: (id: string) => nodeOf(id).kill("SIGSTOP"),
    thaw: (id: string) => nodeOf(id).kill("SIGCONT"),
    stop: (signal?: NodeJS.Signals) => stopAll([...nodes.values()], signal),
  };
}
