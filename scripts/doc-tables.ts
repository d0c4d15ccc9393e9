/** Renders the generated tables of the docs: `bun scripts/doc-tables.ts settings|rules`. */
import { SETTINGS, settingNames } from "../src/config/table.ts";
import { RULES } from "../src/http/access/rules.ts";

export function settingsTable(): string {
  const rows = settingNames().map((name) => {
    const { aliases, defaultText, meaning } = SETTINGS[name];
    const also =
      aliases.length > 0 ? ` (${aliases.map((alias) => `\`${alias}\``).join(", ")})` : "";
    return `| \`${name}\`${also} | ${defaultText} | ${meaning} |`;
  });
  return ["| variable (alias) | default | meaning |", "|---|---|---|", ...rows, ""].join("\n");
}

export function rulesTable(): string {
  const kinds = Map.groupBy(RULES, ({ rule }) => {
    return `${rule.needs} | ${rule.withPrefix ? "yes" : "no"} | ${rule.audited ? "yes" : "no"}`;
  });
  const rows = [...kinds].map(([kind, calls]) => {
    return `| ${kind} | ${calls.map(({ method, path }) => `\`${method} ${path}\``).join(", ")} |`;
  });
  return ["| needs | with a prefix | audited | calls |", "|---|---|---|---|", ...rows].join("\n");
}

if (import.meta.main) console.log(process.argv[2] === "rules" ? rulesTable() : settingsTable());
