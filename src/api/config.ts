/** The response of `GET` and `PATCH /config`. Times are durations, such as `0.1ms`. */

export interface ConfigAnswer {
  readonly writeQuorum: number;
  readonly minDelay: string;
  readonly maxDelay: string;
  /** Present while a change is temporary; see PendingRevert. */
  readonly revert?:
    | {
        readonly after?: string | undefined;
        readonly writeQuorum?: number | undefined;
        readonly minDelay?: string | undefined;
        readonly maxDelay?: string | undefined;
      }
    | undefined;
}
