/** `kvnode certificates`: a private authority, and certificates that it has signed. */
import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import { type Command, InvalidArgumentError } from "commander";
import { pathOf } from "./access/credentials.ts";
import { addExamples, parseCount } from "./client-options.ts";
import { printLine } from "./output.ts";
import { explainFileError } from "./replace-file.ts";

interface CertificatesOptions {
  readonly out: string;
  readonly days: number;
  readonly client?: string;
}

/** Adds the command to the program. */
export function addCertificates(program: Command): void {
  const command = program
    .command("certificates")
    .summary("make an authority and certificates for TLS")
    .description(
      "Makes an authority (ca.pem, ca.key) and one certificate for all nodes (node.pem, " +
        "node.key). A second run keeps the authority and renews the certificate, for the same " +
        "hosts unless others are named. Keep ca.key away from the nodes.",
    )
    .argument("[host...]", "names and IP addresses, beside localhost, 127.0.0.1 and ::1", addHost)
    .option("--out <directory>", "where the files go", "certs")
    .option("--days <count>", "how long a certificate is valid", parseCount(1, 3650), 365)
    .option("--client <name>", "make NAME.pem and NAME.key for a client", parseClient)
    .action(certificates);
  addExamples(command, [
    "kvnode certificates",
    "kvnode certificates db1 db2 10.0.0.7 --days 90",
    "kvnode certificates --client ada",
  ]);
}

async function certificates(hosts: string[], options: CertificatesOptions): Promise<void> {
  const directory = pathOf({ label: "--out", text: options.out });
  // Only here: its libraries would slow the start of every other command.
  const { writeCertificates } = await import("./certificates/directory.ts");
  try {
    for (const line of writeCertificates({ ...options, directory, hosts })) printLine(line);
  } catch (error) {
    throw explainFileError(error, directory);
  }
}

function addHost(typed: string, before: readonly string[] = []): string[] {
  const ip = typed.replace(/^\[(.*)\]$/, "$1");
  if (isIP(ip) !== 0 && !ip.includes("%")) return [...before, ip];
  const name = /[/:?#\\]/.test(typed) ? "" : domainToASCII(typed);
  if (/^(\*\.)?[\w-]+(\.[\w-]+)*$/.test(name) && isIP(name) === 0) return [...before, name];
  throw new InvalidArgumentError("Allowed is one name or IP address, without scheme and port.");
}

function parseClient(name: string): string {
  if (/^\w[\w.@-]{0,63}$/.test(name) && !/^(ca|node)$/i.test(name)) return name;
  throw new InvalidArgumentError("Allowed are letters, digits, dots, - and _, but not ca or node.");
}
