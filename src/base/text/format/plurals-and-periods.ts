/** Formats a count with its noun: `1 batch`, `2 batches`, `0 bytes`. */
export function pluralize(count: number, singular: string, plural = `${singular}s`): string {
  return `${count} ${count === 1 ? singular : plural}`
}

/** A command at the end of a message gets no period, because it would be copied along with the command. */
const TRAILING_COMMAND_PATTERN = /: (?:sudo )?(?:netq|systemctl|npm|adduser|useradd|usermod) (?!.*[.;] ).*$/

/** Appends a period, unless the text already ends with punctuation or with a command. */
export function ensurePeriod(text: string): string {
  return /[.!?…]$/.test(text) || TRAILING_COMMAND_PATTERN.test(text) ? text : `${text}.`
}

/** Removes a final period, so that a message from another program can be embedded in a sentence. */
export function stripPeriod(text: string): string {
  return text.replace(/\.$/, '')
}
