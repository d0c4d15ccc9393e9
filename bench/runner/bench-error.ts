/** An error that the user can fix. It is printed without a stack trace. */
export class BenchError extends Error {
  readonly exitCode: number;

  constructor(message: string, exitCode = 1) {
    super(message);
    this.name = "BenchError";
    this.exitCode = exitCode;
  }
}

/** The exit code for an invalid option. */
export const EXIT_USAGE = 2;
