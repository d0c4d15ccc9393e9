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
