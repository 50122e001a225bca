/** A command for the user to type, and what it does. */
export type Hint = readonly [command: string, purpose: string]

/** Formats a heading and its commands. The purposes are shell comments, so whole lines can be pasted. */
export function formatHints(heading: string, hints: readonly Hint[]): string {
  const width = Math.max(...hints.map(([command]) => command.length))
  return `${heading}\n${hints.map(([command, purpose]) => `  ${command.padEnd(width)}  # ${purpose}\n`).join('')}`
}
