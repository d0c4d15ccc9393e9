/** The paragraph under the consistency check, chosen from what the checks found. */
import { median, sum } from "simple-statistics";
import { EQUAL_MS_MAX } from "../cluster/lab.ts";
import { count, describeDelay, plural } from "../runner/words.ts";
import { type ConsistencyRow, consistencyRows, differingKeys, hasMismatch } from "./consistency.ts";
import { milliseconds, nameQuorums } from "./format.ts";
import { longDelayResults, type Results, type Setting } from "./results.ts";

/** A delay that is long enough for the check to catch followers that are behind. */
const VISIBLE_DELAY_MS = 50;

/** The state right after the writes, after catch-up, and at the end of the benchmark. */
export function explainConsistency(results: Results): string {
  if (results.setting.followers === 0) return "The leader has no followers to compare it with.";
  const long = longDelayResults(results);
  const sentences = [
    immediately(results, long === undefined ? "Right after" : after(results)),
    long && immediately(long, after(long), results),
    eventually(results),
    finalCheck(results),
  ];
  return sentences.filter(Boolean).join(" ");
}

function after({ setting }: Results): string {
  return `With a delay of ${describeDelay(setting)}, right after`;
}

/** `earlier` is the series that was described before, whose explanation is not repeated. */
function immediately(results: Results, when: string, earlier?: Results): string {
  const rows = consistencyRows(results);
  const lags = rows.flatMap((row) => row.lags);
  const unread = sum(rows.map((row) => row.runs)) - lags.length;
  const skipped = unread === 0 ? "" : `A node could not be read after ${plural(unread, "run")}. `;
  if (lags.length === 0) return skipped.trim();
  const behind = rowsBehind(results);
  if (behind.length === 0) {
    return (
      `${skipped}${when} the last write, every follower matched the leader in ` +
      `${lags.length} of ${plural(lags.length, "run")}. ${whyNoLag(rows, results.setting)}`
    ).trim();
  }
  const why = whyLag(behind, results);
  const isSaid = earlier !== undefined && why === whyLag(rowsBehind(earlier), earlier);
  const runs = lags.filter((lag) => lag.followers > 0).length;
  const keys = Math.max(...lags.map((lag) => lag.keys));
  return (
    `${skipped}${when} the last write, at least one follower differed from the leader in ` +
    `${runs} of ${plural(lags.length, "run")} (${nameQuorums(behind)}), by up to ` +
    `${plural(keys, "key")}. ${isSaid ? "" : why}`
  ).trim();
}

function rowsBehind(results: Results): ConsistencyRow[] {
  return consistencyRows(results).filter((row) => row.matchedImmediately < row.lags.length);
}

function whyNoLag(rows: readonly ConsistencyRow[], setting: Setting): string {
  const { followers, maxDelayMs, longDelayMs } = setting;
  if (rows.every((row) => row.quorum === followers)) {
    return rows.some((row) => row.failures > 0)
      ? ""
      : `At quorum ${followers} a write is acknowledged only once every follower has it.`;
  }
  const checkMs = median(rows.flatMap((row) => row.lags.map((lag) => lag.checkMs)));
  const delay = maxDelayMs === 0 ? "there was no delay" : `the delay was at most ${maxDelayMs} ms`;
  const hint =
    Math.max(maxDelayMs, longDelayMs) < VISIBLE_DELAY_MS
      ? ` To see them lag, use --max-delay ${VISIBLE_DELAY_MS}ms --writes 300.`
      : "";
  return (
    `Only quorum ${followers} guarantees this. For a lower quorum the check is inconclusive: ` +
    "the remaining followers may have caught up while they were read, since that took about " +
    `${milliseconds(checkMs)} and ${delay}.${hint}`
  );
}

function whyLag(behind: readonly ConsistencyRow[], results: Results): string {
  // Replication lag explains only a difference that goes away.
  if (hasMismatch(results) || behind.some((row) => row.matchedEventually < row.runs)) return "";
  const { followers } = results.setting;
  const full = behind.find((row) => row.quorum === followers);
  const sentences: string[] = [];
  if (behind.some((row) => row !== full)) {
    sentences.push(
      "This is replication lag: the leader replies as soon as the quorum has confirmed a write, " +
        "while it is still on its way to the other followers.",
    );
  }
  if (full !== undefined) {
    sentences.push(
      `At quorum ${followers} every follower has every acknowledged write, so a difference there ` +
        (full.failures > 0
          ? "points to the failed writes, which may still have been replicating."
          : "is unexpected unless another client was writing or keys were expiring."),
    );
  }
  return sentences.join(" ");
}

/** Counts the runs of all series: a mismatch matters wherever it appears. */
function eventually({ runs }: Results): string {
  if (runs.length === 0) return "";
  const unequal = runs.filter((run) => !run.equal).length;
  if (unequal === 0) {
    return (
      "Given time to catch up, every follower matched after every run, because the leader sends " +
      "each write to all followers whatever the quorum."
    );
  }
  return (
    `After ${count(unequal)} of ${plural(runs.length, "run")} of all series, ` +
    `the nodes still differed ${EQUAL_MS_MAX / 1000} s later.`
  );
}

function finalCheck({ consistency }: Results): string {
  if (consistency === undefined) return "The benchmark stopped before the final key-by-key check.";
  const { followers, keys } = consistency;
  const differing = differingKeys(consistency);
  if (differing.length === 0) {
    return (
      `All ${followers.length + 1} nodes are equal at the end: ` +
      `${plural(keys, "key")}, with the same values and versions.`
    );
  }
  return (
    `The nodes differ at the end: ${differing.length} of ${plural(followers.length, "follower")} ` +
    `did not match the leader, by up to ${plural(Math.max(...differing), "key")}. Check that ` +
    "every follower is connected (kvnode status) and that no other client is writing."
  );
}
