/**
 * Patches a Linux executable so that it handles SIGTERM and SIGINT from its first instruction.
 *
 * The kernel drops a signal sent to PID 1 of a container unless the process has a handler for it,
 * and Bun runs for tens of milliseconds before our code can install one (oven-sh/bun#38843). A node
 * stopped in that window would keep running until Docker kills it 10 s later. The patch adds a few
 * instructions at the entry point that make PID 1 exit on these two signals, as any other process
 * does by default. A node installs its own handlers once it is serving.
 *
 * Nothing simpler works: anything the program does itself comes too late, and only the operator can
 * give the container an init process (`docker run --init`).
 *
 * The instructions are appended to the file as a new segment. Its program header replaces that of
 * the notes segment, which is not read at run time.
 */
import { closeSync, fstatSync, openSync, readSync, writeSync } from "node:fs";

/** Machine code that includes a jump to the original entry point. */
interface Code {
  readonly bytes: Buffer;
  /**
   * The offset of the jump instruction; `jump` writes the distance to the original entry point
   * there.
   */
  readonly at: number;
  jump(bytes: Buffer, at: number, distance: number): void;
}

/**
 * If getpid() is 1, each variant installs a handler for SIGTERM and SIGINT that calls
 * exit_group(128 + signal). It then jumps to the original entry point.
 */
const CODES: Readonly<Record<number, Code>> = {
  // x86-64
  62: {
    bytes: hex(`
      4889d3            mov rbx, rdx          save the loader's argument
      b827000000 0f05   getpid()
      83f801 7528       unless 1: to (1)
      488d053e000000    lea rax, [handler]
      6a00 50 6800000004 50   { handler, SA_RESTORER, handler, no mask } on the stack
      bf0f000000 e816000000   SIGTERM: call (2)
      bf02000000 e80c000000   SIGINT: call (2)
      4883c420          add rsp, 32
      4889da            (1) mov rdx, rbx
      e900000000        jmp to the program
      488d742408 31d2 41ba08000000 b80d000000 0f05 c3   (2) rt_sigaction(edi, rsp + 8, 0, 8)
      83ef80 b8e7000000 0f05   handler: exit_group(edi + 128)`),
    at: 0x3a,
    jump: (bytes, at, distance) => bytes.writeInt32LE(distance - 5, at + 1),
  },
  // arm64
  183: {
    bytes: hex(`
      f30300aa          mov x19, x0           save the loader's argument
      881580d2 010000d4 getpid()
      1f0400f1 41010054 unless 1: to (1)
      ff8300d1 09020010 e97f00a9 ff7f01a9   { handler, no flags, none, no mask } on the stack
      e00180d2 06000094 SIGTERM: call (2)
      400080d2 04000094 SIGINT: call (2)
      ff830091          add sp, sp, 32
      e00313aa          (1) mov x0, x19
      00000014          b to the program
      e1030091 020080d2 030180d2 c81080d2 010000d4 c0035fd6   (2) rt_sigaction(x0, sp, 0, 8)
      00000211 c80b80d2 010000d4   handler: exit_group(w0 + 128)`),
    at: 0x3c,
    jump(bytes, at, distance) {
      if (Math.abs(distance) >= 2 ** 27) throw new Error("the program is too large for one jump");
      bytes.writeInt32LE(0x14000000 | ((distance >> 2) & 0x3ffffff), at);
    },
  },
};

const SEGMENT = { load: 1, note: 4 } as const;
const READ_AND_EXECUTE = 5;
/** The largest page size of any Linux system that Bun supports. */
const PAGE = 0x10000n;

/** Patches the file in place. Throws without changing it if its layout is not the expected one. */
export function handleEarlySignals(path: string): void {
  const file = openSync(path, "r+");
  try {
    const header = read(file, 0, 64);
    const code = CODES[header.readUInt16LE(18)];
    if (header.readUInt32BE(0) !== 0x7f454c46 || code === undefined) {
      throw new Error("it is not a Linux executable for x64 or arm64");
    }
    const table = Number(header.readBigUInt64LE(32));
    const segments = read(file, table, 56 * header.readUInt16LE(56));
    const { place, end } = findNotes(segments);
    // arm64 instructions must be aligned to four bytes.
    const offset = (BigInt(fstatSync(file).size) + 15n) & ~15n;
    const address = (end / PAGE + 1n) * PAGE + (offset % PAGE);
    const entry = header.readBigUInt64LE(24);
    const bytes = Buffer.from(code.bytes);
    code.jump(bytes, code.at, Number(entry - address) - code.at);
    describe(segments.subarray(place), { offset, address, size: BigInt(bytes.length) });
    header.writeBigUInt64LE(address, 24);
    // Write the entry point last, so that an interrupted patch leaves a working program.
    writeSync(file, bytes, 0, bytes.length, Number(offset));
    writeSync(file, segments, 0, segments.length, table);
    writeSync(file, header, 0, header.length, 0);
  } finally {
    closeSync(file);
  }
}

/**
 * Finds the notes header that follows all loadable segments, and the end address of those segments.
 */
function findNotes(segments: Buffer): { readonly place: number; readonly end: bigint } {
  let place = -1;
  let end = 0n;
  for (let at = 0; at < segments.length; at += 56) {
    const type = segments.readUInt32LE(at);
    if (type === SEGMENT.note) place = at;
    if (type !== SEGMENT.load) continue;
    place = -1;
    const last = segments.readBigUInt64LE(at + 16) + segments.readBigUInt64LE(at + 40);
    if (last > end) end = last;
  }
  if (place < 0) throw new Error("it has no notes segment after its loadable segments");
  return { place, end };
}

function describe(
  segment: Buffer,
  { offset, address, size }: Readonly<Record<"offset" | "address" | "size", bigint>>,
): void {
  segment.writeUInt32LE(SEGMENT.load, 0);
  segment.writeUInt32LE(READ_AND_EXECUTE, 4);
  [offset, address, address, size, size, PAGE].forEach((value, index) => {
    segment.writeBigUInt64LE(value, 8 + 8 * index);
  });
}

function read(file: number, offset: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  readSync(file, bytes, 0, length, offset);
  return bytes;
}

/** Parses the hex bytes at the start of each line. The rest of the line is a comment. */
function hex(text: string): Buffer {
  const codes = text.split("\n").map((line) => /^((?:[0-9a-f]{2})+ )*/.exec(line.trim())?.[0]);
  return Buffer.from(codes.join("").replaceAll(" ", ""), "hex");
}
