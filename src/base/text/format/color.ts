const RED = '\x1b[31m'
const YELLOW = '\x1b[33m'
const BOLD = '\x1b[1m'
const RESET = '\x1b[0m'

/** Matches one of the words as a whole cell, or before a reason, as in `failed (Interface down)`. */
const buildCellPattern = (words: readonly string[]) =>
  new RegExp(`(?<=^|  )(?:${words.join('|')})(?=$|  | \\(|: )`, 'gm')

const ERROR_PATTERN = buildCellPattern([
  ...['down', 'failed', 'dropped', 'Rotten', 'critical', 'error', 'bad', 'unreachable', 'no writes'],
  'cannot load sync',
  ...['no quorum', 'link down', 'fenced', 'refuses', 'rejected', 'not running', 'ERROR', 'CRITICAL'],
])
const WARNING_PATTERN = buildCellPattern([
  ...['unknown', 'Waiting', 'skipped', 'syncing \\d+%', 'loading', 'warning', 'WARNING', 'degraded'],
  'searching',
])
/** The prefix of a warning line, such as `STALE: ...` (see protocol/messages/query-warnings.ts). */
const WARNING_PREFIX_PATTERN = /^[A-Z][A-Z ]+(?=: )/gm

/**
 * Adds terminal colors to complete lines: failures in red, uncertain states in yellow. Healthy values stay
 * uncolored so that the others stand out. Color never carries information that the text lacks.
 */
export function colorize(text: string): string {
  return text
    .replace(WARNING_PREFIX_PATTERN, `${BOLD}$&${RESET}`)
    .replace(ERROR_PATTERN, `${RED}$&${RESET}`)
    .replace(WARNING_PATTERN, `${YELLOW}$&${RESET}`)
}
