/**
 * Orders keys by Unicode code point, which is also the order of their UTF-8 bytes, as in etcd,
 * Redis and SQLite.
 *
 * JavaScript compares strings by UTF-16 unit, which differs in one case: a surrogate (D800–DFFF,
 * half of a code point above FFFF) sorts before E000–FFFF although its code point is larger.
 * Ranking surrogates after E000–FFFF fixes that (Unicode, "UTF-8 order on UTF-16").
 * The escapes of binary keys are lone low surrogates, so they sort after all characters.
 */
export function compareKeys(a: string, b: string): number {
  if (a === b) {
    return 0;
  }
  const shorter = Math.min(a.length, b.length);
  for (let at = 0; at < shorter; at++) {
    const unitOfA = a.charCodeAt(at);
    const unitOfB = b.charCodeAt(at);
    if (unitOfA !== unitOfB) {
      return rank(unitOfA) - rank(unitOfB);
    }
  }
  return a.length - b.length;
}

function rank(unit: number): number {
  if (unit < 0xd800) {
    return unit;
  }
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}
