/**
 * Chooses the exit code of a process that can't start. A service manager should keep restarting it
 * if the cause may clear up by itself, and give up if the settings have to change.
 */

import { PortError } from "#base/net/listeners.ts";
import { SocketFileError } from "#base/net/unix-socket.ts";
import { CommandError, EXIT } from "#base/process/exit-code.ts";
import { StorageError } from "#core/contracts/interfaces/storage.ts";
import { ClusterSettingError } from "#core/controller/identity.ts";
import { LoneDataError } from "#core/replication/node/lone-data.ts";
import { OtherWorkerError } from "#core/worker/directory-owner.ts";
import { OtherClusterError } from "#core/worker/other-cluster.ts";
import { CertificateDateError, CertificateError } from "../security/certificates.ts";

const EXPECTED = [
  PortError,
  SocketFileError,
  CertificateError,
  StorageError,
  ClusterSettingError,
  OtherClusterError,
  OtherWorkerError,
  LoneDataError,
];

/**
 * System and SQLite codes for a wrong path, missing permissions or a damaged file. Every other code
 * counts as temporary, because a needless restart costs less than a node that stays down.
 */
const PERMANENT =
  /^(EACCES|EPERM|EEXIST|ENOTDIR|EISDIR|ELOOP|ENAMETOOLONG|SQLITE_(CORRUPT.*|NOTADB|ERROR|PERM))$/;

/** Runs one startup step, and turns its expected errors into a CommandError. */
export function startupStep<T>(start: () => T): T {
  try {
    return start();
  } catch (error) {
    return failStartup(error);
  }
}

/** Throws the error of a startup step, as a CommandError if it is an expected one. */
export function failStartup(error: unknown): never {
  if (!(error instanceof Error) || !EXPECTED.some((kind) => error instanceof kind)) throw error;
  const exitCode = isTemporary(error) ? EXIT.temporary : EXIT.usage;
  throw new CommandError(error.message, exitCode, { cause: error });
}

function isTemporary(error: Error): boolean {
  if (error instanceof CertificateDateError) return true;
  const code = (error.cause as { code?: unknown } | undefined)?.code;
  if (typeof code !== "string") return false;
  // Exit code 2 for a port in use is part of the public interface.
  if (code === "EADDRINUSE") return false;
  // A missing data directory is created automatically. So an ENOENT from the storage means that a
  // volume is not mounted yet.
  if (code === "ENOENT") return error instanceof StorageError;
  return !PERMANENT.test(code);
}
