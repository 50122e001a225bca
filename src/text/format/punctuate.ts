/** What a text ends with that is typed as it stands: a full stop would be typed too. */
const TRAILING_COMMAND_PATTERN = /: (?:sudo )?(?:netq|systemctl|npm) (?!.*[.;] ).*$/

/**
 * A sentence, or several, with a full stop at the end, unless there is a mark already, or a command to be
 * copied.
 */
export function ensurePeriod(text: string): string {
  return /[.!?…]$/.test(text) || TRAILING_COMMAND_PATTERN.test(text) ? text : `${text}.`
}

/** The same as a part of a longer sentence: what other programs say may end with a full stop or not. */
export function stripPeriod(text: string): string {
  return text.replace(/\.$/, '')
}
