/** `kvnode certificates`: creates a private CA and certificates signed by it. */

import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import { type Command, InvalidArgumentError } from "commander";
import { kvnode } from "#base/text/terms.ts";
import { pathOf } from "../access/credentials.ts";
import { explainFileError } from "../io/files.ts";
import { printLine } from "../io/output.ts";
import { addExamples, parseCount } from "../options/client-options.ts";

interface CertificatesOptions {
  readonly out: string;
  readonly days: number;
  readonly client?: string;
}

export function addCertificates(program: Command): void {
  const command = program
    .command("certificates")
    .summary("create a CA and certificates for TLS")
    .description(
      "Creates a certificate authority (ca.pem, ca.key) and one certificate for all nodes " +
        "(node.pem, node.key). Running it again keeps the CA and renews the certificate, for " +
        "the same hosts unless you list others. Do not copy ca.key to the nodes.",
    )
    .argument(
      "[host...]",
      "host names and IP addresses, besides localhost, 127.0.0.1 and ::1",
      addHost,
    )
    .option("--out <directory>", "the output directory", "certs")
    .option("--days <count>", "how many days a certificate is valid", parseCount(1, 3650), 365)
    .option("--client <name>", "create NAME.pem and NAME.key for a client", parseClient)
    .action(certificates);
  addExamples(command, [
    kvnode("certificates"),
    kvnode("certificates db1 db2 10.0.0.7 --days 90"),
    kvnode("certificates --client ada"),
  ]);
}

async function certificates(hosts: string[], options: CertificatesOptions): Promise<void> {
  const directory = pathOf({ label: "--out", text: options.out });
  // Loaded lazily, because its libraries would slow down the start of every other command.
  const { writeCertificates } = await import("../certificates/directory.ts");
  try {
    for await (const line of writeCertificates({ ...options, directory, hosts })) printLine(line);
  } catch (error) {
    throw explainFileError(error, directory);
  }
}

function addHost(typed: string, before: readonly string[] = []): string[] {
  const ip = typed.replace(/^\[(.*)\]$/, "$1");
  if (isIP(ip) !== 0 && !ip.includes("%")) return [...before, ip];
  const name = /[/:?#\\]/.test(typed) ? "" : domainToASCII(typed);
  if (/^\*\.[\w-]+$/.test(name)) {
    throw new InvalidArgumentError(
      "TLS clients refuse a wildcard that has only one label after it: list each host instead, " +
        `such as node1${name.slice(1)}.`,
    );
  }
  if (/^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(name) && isIP(name) === 0) return [...before, name];
  throw new InvalidArgumentError("Expected a host name or IP address, without a scheme or port.");
}

function parseClient(name: string): string {
  if (/^\w[\w.@-]{0,63}$/.test(name) && !/^(ca|node)$/i.test(name)) return name;
  throw new InvalidArgumentError(
    "Use letters, digits, dots, - and _. The names ca and node are reserved.",
  );
}
