/**
 * The write commands after which a script may add data to a full group. They are those that Redis
 * runs when its memory is full, and the moves between lists, with which workers take their jobs.
 */
export const REMOVALS: ReadonlySet<string> = new Set(
  `DEL UNLINK GETDEL GETEX EXPIRE PEXPIRE EXPIREAT PEXPIREAT PERSIST RENAME RENAMENX MOVE
  LPOP RPOP LMPOP BLPOP BRPOP BLMPOP LREM LTRIM LMOVE BLMOVE RPOPLPUSH BRPOPLPUSH
  HDEL SPOP SREM SMOVE XDEL XTRIM ZREM ZREMRANGEBYRANK ZREMRANGEBYSCORE ZREMRANGEBYLEX
  ZPOPMIN ZPOPMAX ZMPOP BZPOPMIN BZPOPMAX BZMPOP XREADGROUP XACK XCLAIM XAUTOCLAIM`
    .split(/\s+/)
    .concat("XGROUP SETID", "XGROUP DESTROY", "XGROUP DELCONSUMER"),
);
