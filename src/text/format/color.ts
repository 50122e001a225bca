const [RED, YELLOW, BOLD, RESET] = ['\x1b[31m', '\x1b[33m', '\x1b[1m', '\x1b[0m']

/** A word by itself in a column, or before a reason: `failed (Interface down)`, `unreachable: no route`. */
const buildCellPattern = (words: readonly string[]) =>
  new RegExp(`(?<=^|  )(?:${words.join('|')})(?=$|  | \\(|: )`, 'gm')

const ERROR_PATTERN = buildCellPattern([
  ...['down', 'failed', 'dropped', 'Rotten', 'critical', 'error', 'bad', 'unreachable', 'no writes'],
  ...['no quorum', 'link down', 'fenced', 'refuses', 'not running', 'ERROR', 'CRITICAL'],
])
const WARNING_PATTERN = buildCellPattern([
  ...['unknown', 'Waiting', 'skipped', 'syncing \\d+%', 'loading', 'warning', 'WARNING', 'degraded'],
  'searching',
])
/** What an answer says of itself: `STALE: ...` (model/messages/warnings.ts). */
const WARNING_PREFIX_PATTERN = /^[A-Z][A-Z ]+(?=: )/gm

/**
 * Whole lines as a terminal with colours shows them: what is wrong in red, what is doubtful in yellow. The
 * words say the same without, and what is well stays as it is, so that the eye finds the others.
 */
export function colorize(text: string): string {
  return text
    .replace(WARNING_PREFIX_PATTERN, `${BOLD}$&${RESET}`)
    .replace(ERROR_PATTERN, `${RED}$&${RESET}`)
    .replace(WARNING_PATTERN, `${YELLOW}$&${RESET}`)
}
