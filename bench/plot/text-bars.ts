/** A horizontal bar chart made of text, for terminals. */

export interface TextBar {
  readonly label: string;
  /** NaN draws no bar. */
  readonly value: number;
  /** Printed after the bar. */
  readonly text: string;
  /** Draws a shaded bar instead of a solid one. */
  readonly light?: boolean;
}

const BAR_COLUMNS = 44;

/** One line per bar. All bars start at zero and share one scale. */
export function textBars(bars: readonly TextBar[]): string[] {
  const labelColumns = Math.max(...bars.map(({ label }) => label.length));
  const largest = Math.max(...bars.map(({ value }) => value || 0));
  return bars.map(({ label, value, text, light = false }) => {
    const columns = value > 0 ? Math.round((BAR_COLUMNS * value) / largest) : 0;
    return `${label.padEnd(labelColumns)} │${(light ? "░" : "█").repeat(columns)} ${text}`;
  });
}
