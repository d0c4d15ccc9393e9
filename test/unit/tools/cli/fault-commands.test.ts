/** A node's name is substituted into a shell command only if that is safe. */
import { describe, expect, test } from "bun:test";
import { fill } from "#tools/lab/prove/injectors.ts";

describe("a fault command of kvnode prove", () => {
  test("substitutes the node's name, host and port", () => {
    const command = "ssh {host} 'kill {node}:{port}' $HOME {print}";
    const node = { id: "follower-1", address: "http://db1.example:5001" };
    expect(fill(command, node)).toBe("ssh db1.example 'kill follower-1:5001' $HOME {print}");
    expect(fill("{host} {port}", { id: "a", address: "http://[::1]" })).toBe("::1 80");
  });

  test("rejects values that a shell or program could misinterpret", () => {
    const address = "http://127.0.0.1:5000";
    for (const id of ["-oProxyCommand=x", "a b", "a;b", "$(b)", "a'b", "a\nb", "`b`", ""]) {
      expect(() => fill("kill {node}", { id, address })).toThrow("is not safe to use");
    }
  });
});
