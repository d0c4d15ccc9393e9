/** FCALL and FUNCTION. See ../../functions/DESIGN.md. */
import { compileGlob } from "#base/keyspace/glob.ts";
import { runStep } from "../../functions/leader-steps.ts";
import { callOfStep, Libraries, type LibraryChange, resultOf } from "../../functions/libraries.ts";
import { type Library, NAME_LENGTH_MAX } from "../../functions/library.ts";
import { badSubcommand } from "../../resp/errors.ts";
import type { Args } from "../../resp/parser.ts";
import {
  array,
  bulk,
  echoed,
  fail,
  fromBytes,
  integer,
  map,
  nil,
  OK,
  type Protocol,
  type Reply,
  set,
} from "../../resp/reply.ts";
import type { Client, Command, NodeSession, Plan } from "../../session/client.ts";
import { auditOf } from "../keys/flush.ts";
import { atNode, inGroup } from "../toolkit/shapes.ts";
import { checkSharedWrite, kill, scriptPlan } from "./scripts.ts";

/** A function call has one of these tags and the function's name in place of a script's SHA-1. */
export const CALL_TAGS = { any: "+", readOnly: "=" } as const;

const FCALL = { kind: "script", arity: -3, needs: "read" } as const;

export const FUNCTIONS = inGroup("scripting", {
  fcall: {
    summary: "Runs a function at the leader.",
    syntax: "function numkeys [key [key ...]] [arg [arg ...]]",
    since: "7.0.0",
    ...FCALL,
    plan: (args: Args, session: NodeSession) => planCall(args, session, true),
  },
  fcall_ro: {
    summary: "Runs a function that only reads.",
    syntax: "function numkeys [key [key ...]] [arg [arg ...]]",
    since: "7.0.0",
    flags: ["readonly"],
    keyFlags: ["RO access"],
    ...FCALL,
    plan: (args: Args, session: NodeSession) => planCall(args, session, false),
  },
  function: {
    summary: "Manages libraries of functions.",
    since: "7.0.0",
    helpSince: "7.0.0",
    refusedAsUnknown: true,
  },
  "function|load": {
    summary: "Stores a library and returns its name.",
    syntax: "[REPLACE] function-code",
    since: "7.0.0",
    flags: ["denyoom"],
    ...changing(-3, loadOf),
  },
  "function|delete": {
    summary: "Removes a library with its functions.",
    syntax: "library-name",
    since: "7.0.0",
    ...changing(3, ([, , text = ""]) => ({ do: "delete", text })),
  },
  "function|flush": {
    summary: "Removes all libraries.",
    syntax: "[ASYNC | SYNC]",
    since: "7.0.0",
    ...changing(-2, flushOf),
  },
  "function|list": {
    summary: "Describes the libraries.",
    syntax: "[LIBRARYNAME library-name-pattern] [WITHCODE]",
    since: "7.0.0",
    ...reading(-2, listOf),
  },
  "function|stats": {
    summary: "Counts the libraries and their functions.",
    since: "7.0.0",
    ...reading(2, () => ({ withCode: false, reply: stats })),
  },
  "function|kill": {
    summary: "Has nothing to stop, because a function ends when its budget is spent.",
    since: "7.0.0",
    ...atNode(2, kill, { needs: "write" }),
  },
});

function planCall(args: Args, session: NodeSession, mayWrite: boolean): Plan {
  const [, name = "", count = ""] = args;
  if (name.length > NAME_LENGTH_MAX) fail("Function not found");
  if (!/^(0|-?[1-9]\d{0,17})$/.test(count)) fail("Bad number of keys provided");
  const sha = (mayWrite ? CALL_TAGS.any : CALL_TAGS.readOnly) + name.toLowerCase();
  return scriptPlan({ sha, source: "", sendsSource: false }, args, session, mayWrite);
}

function loadOf(args: Args): LibraryChange {
  const unknown = args.slice(2, -1).find((option) => option.toLowerCase() !== "replace");
  if (unknown !== undefined) fail(`Unknown option given: ${unknown}`);
  return { do: args.length > 3 ? "replace" : "load", text: args.at(-1) ?? "" };
}

function flushOf([, name = "", option = "sync", ...rest]: Args): LibraryChange {
  if (rest.length > 0) throw badSubcommand(["FUNCTION", name]);
  if (!/^a?sync$/i.test(option)) fail("FUNCTION FLUSH only supports SYNC|ASYNC option");
  return { do: "flush", text: "" };
}

function changing(arity: number, changeOf: (args: Args) => LibraryChange): Command {
  function audited(change: LibraryChange, client: Client, library: string): Reply {
    const loads = change.do === "load" || change.do === "replace";
    auditOf(`FUNCTION ${loads ? "LOAD" : change.do.toUpperCase()}`, client, { library })();
    return loads ? bulk(library) : OK;
  }
  function planHere(args: Args, client: Client): Plan {
    const change = changeOf(args);
    return {
      operations: [callOfStep("decide", [change.do, change.text])],
      reply: ([found]) => audited(change, client, resultOf<"decide">(found?.value).name),
    };
  }
  async function run(args: Args, client: Client): Promise<Reply> {
    const { server, keyspace } = client;
    if (server.service.partitioned !== undefined) {
      const change = changeOf(args);
      const { writes } = keyspace;
      const libraries = new Libraries(server.service, (at, version) => writes.add(at, version));
      const name = await libraries.change(change).catch((it) => Promise.reject(writes.failed(it)));
      return audited(change, client, name);
    }
    // Without partitions, a change of the libraries is an ordinary write.
    const plan = planHere(args, client);
    return plan.reply(await keyspace.run(plan.operations), client);
  }
  return atNode(arity, run, {
    needs: "write",
    check: checkChange,
    planInMulti: planHere,
    evaluate: (args, { server }, view) => fromBytes(runStep(args.slice(2), view, server.scripts)),
  });
}

function checkChange(args: Args, client: Client): void {
  const { token, queue, server } = client;
  checkSharedWrite(args, token);
  if (queue !== undefined && server.service.partitioned !== undefined) {
    fail("A change of the libraries affects every partition; send it outside MULTI.");
  }
}

interface LibraryRead {
  readonly withCode: boolean;
  reply(all: readonly Library[], protocol: Protocol): Reply;
}

function reading(arity: number, readOf: (args: Args) => LibraryRead): Command {
  async function run(args: Args, { server, protocol }: Client): Promise<Reply> {
    const { withCode, reply } = readOf(args);
    return reply(await server.libraries.list(0, withCode), protocol);
  }
  function planInMulti(args: Args): Plan {
    const { withCode, reply } = readOf(args);
    return {
      operations: [callOfStep("list", withCode ? ["sources"] : [])],
      reply: ([found], { protocol }) => reply(resultOf<"list">(found?.value).libraries, protocol),
    };
  }
  return atNode(arity, run, { planInMulti });
}

function listOf(args: Args): LibraryRead {
  let withCode = false;
  let pattern: string | undefined;
  for (let at = 2; at < args.length; at++) {
    const option = args[at]?.toLowerCase();
    if (option === "withcode" && !withCode) withCode = true;
    else if (option !== "libraryname" || pattern !== undefined)
      fail(`Unknown argument ${args[at]}`);
    else pattern = args[++at] ?? fail("library name argument was not given");
  }
  const matches = compileGlob(pattern?.toLowerCase() ?? "*");
  const reply: LibraryRead["reply"] = (all, protocol) => {
    const wanted = all.filter(({ name }) => matches(name.toLowerCase()));
    return array(wanted.map((library) => describe(library, protocol)));
  };
  return { withCode, reply };
}

function describe({ name, functions, source }: Library, protocol: Protocol): Reply {
  const described = functions.map(({ name, description, flags }) =>
    map(protocol, {
      name: bulk(name),
      description: description === undefined ? nil(protocol) : echoed(description),
      flags: set(protocol, flags ? flags.split(",").map((flag) => `+${flag}\r\n`) : []),
    }),
  );
  return map(protocol, {
    library_name: bulk(name),
    engine: bulk("LUA"),
    functions: array(described),
    ...(source !== "" && { library_code: echoed(source) }),
  });
}

function stats(all: readonly Library[], protocol: Protocol): Reply {
  const LUA = map(protocol, {
    libraries_count: integer(all.length),
    functions_count: integer(all.reduce((sum, { functions }) => sum + functions.length, 0)),
  });
  return map(protocol, { running_script: nil(protocol), engines: map(protocol, { LUA }) });
}
