/** The role that each command requires. Its `--help` prints the role from this table. */
import type { Command } from "commander";
import type { TokenRole } from "#server/security/tokens-file.ts";

export interface CommandRule {
  readonly needs: "nothing" | TokenRole;
  /** Whether a token restricted to a prefix may run the command on its own keys. */
  readonly withPrefix: boolean;
  readonly commands: readonly string[];
}

/** Every command appears in exactly one row. */
export const COMMAND_RULES: readonly CommandRule[] = [
  {
    needs: "nothing",
    withPrefix: true,
    commands: [
      "serve",
      "redis-server",
      "cluster",
      "grade",
      "health",
      "history",
      "token",
      "certificates",
      "completion",
      "licenses",
    ],
  },
  { needs: "read", withPrefix: true, commands: ["get", "list", "usage", "watch", "export"] },
  { needs: "read", withPrefix: false, commands: ["status", "check", "backup"] },
  {
    needs: "write",
    withPrefix: true,
    commands: ["put", "delete", "add", "batch", "settle", "lock", "import"],
  },
  { needs: "write", withPrefix: false, commands: ["prove", "undo"] },
  {
    needs: "admin",
    withPrefix: false,
    commands: ["restore", "promote", "quorum", "member", "drain", "slowlog", "top"],
  },
];

export function addRolesToHelp(program: Command): void {
  for (const command of program.commands) {
    const rule = COMMAND_RULES.find(({ commands }) => commands.includes(command.name()));
    if (rule !== undefined) command.addHelpText("after", helpOf(rule, command.name()));
  }
}

function helpOf({ needs, withPrefix }: CommandRule, name: string): string {
  if (name === "health") {
    return (
      "This command needs no token, except that --spare needs the role read, without a prefix,\n" +
      "in KVNODE_TOKEN or KVNODE_TOKEN_FILE if the nodes use tokens."
    );
  }
  if (needs === "nothing") return "This command needs no token.";
  return (
    `If the nodes use tokens, this command needs the role ${needs}, ` +
    `${withPrefix ? "with or " : ""}without a prefix.\nSet KVNODE_TOKEN to the token, or ` +
    "KVNODE_TOKEN_FILE to a file that contains it."
  );
}
