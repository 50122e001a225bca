/** A command at the end of a message gets no period, because it would be copied along with the command. */
const TRAILING_COMMAND_PATTERN = /: (?:sudo )?(?:netq|systemctl|npm) (?!.*[.;] ).*$/

/** Appends a period, unless the text already ends with punctuation or with a command. */
export function ensurePeriod(text: string): string {
  return /[.!?…]$/.test(text) || TRAILING_COMMAND_PATTERN.test(text) ? text : `${text}.`
}

/** Removes a final period, so that a message from another program can be embedded in a sentence. */
export function stripPeriod(text: string): string {
  return text.replace(/\.$/, '')
}
