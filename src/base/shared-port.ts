/**
 * A port that several listeners of this process share, while new connections go to one of them.
 * Linux alone can do that (socket(7): SO_REUSEPORT, SO_ATTACH_REUSEPORT_CBPF), and the runtime has
 * no word for it, so the C library is asked.
 */
import { dlopen, ptr } from "bun:ffi";
import { readdirSync } from "node:fs";

const SOL_SOCKET = 1;
const SO_REUSEPORT = 15;
const SO_ACCEPTCONN = 30;
const SO_ATTACH_REUSEPORT_CBPF = 51;
/** The instruction "return this constant". */
const BPF_RET_K = 0x06;

/** Lets others join this process's listener on the port; false where the system can't. */
export function sharePort(port: number): boolean {
  return setOption(port, SO_REUSEPORT, Int32Array.of(1));
}

/**
 * Sends new connections to the listener with this index. The system counts them in the order in
 * which they began, and moves the last one into the place of one that ends.
 */
export function steerPort(port: number, index: number): boolean {
  program[1] = index;
  return setOption(port, SO_ATTACH_REUSEPORT_CBPF, BigUint64Array.of(1n, BigInt(ptr(program))));
}

/** One `sock_filter`; it stands here so that it lives while the system reads it. */
const program = Uint32Array.of(BPF_RET_K, 0);

function setOption(port: number, option: number, value: NodeJS.TypedArray): boolean {
  if (process.platform !== "linux") return false;
  try {
    // musl answers to this name too.
    const libc = dlopen("libc.so.6", {
      getsockname: { args: ["i32", "ptr", "ptr"], returns: "i32" },
      getsockopt: { args: ["i32", "i32", "i32", "ptr", "ptr"], returns: "i32" },
      setsockopt: { args: ["i32", "i32", "i32", "ptr", "u32"], returns: "i32" },
    });
    using _ = { [Symbol.dispose]: () => libc.close() };
    const { getsockname, getsockopt, setsockopt } = libc.symbols;
    const [listens, name] = [Int32Array.of(0), Buffer.alloc(128)];
    const isListener = (handle: number) =>
      getsockopt(handle, SOL_SOCKET, SO_ACCEPTCONN, listens, Uint32Array.of(4)) === 0 &&
      listens[0] === 1 &&
      getsockname(handle, name, Uint32Array.of(name.length)) === 0 &&
      name.readUInt16BE(2) === port;
    const handle = readdirSync("/proc/self/fd").map(Number).find(isListener) ?? -1;
    return setsockopt(handle, SOL_SOCKET, option, value, value.byteLength) === 0;
  } catch {
    return false;
  }
}
