/** `--key-encoding base64`, for keys that an argument can't hold or HTTP does not take as text. */
import { Option } from "commander";

export function keyEncodingOption(): Option {
  return new Option("--key-encoding <encoding>", "the key is given in base64").choices(["base64"]);
}

export interface KeyEncoding {
  readonly keyEncoding?: "base64";
}
