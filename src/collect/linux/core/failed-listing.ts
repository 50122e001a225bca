/** Tells a listing that failed from one that iproute2 or the kernel lacks, which has nothing to show. */

const FAILURE_MARK = '# listing failed'

/** The errors that show that there is nothing to list. */
const HARMLESS_ERRORS = [
  // The program is missing, which other sources report, or lacks the command, an option or a filter.
  ...['not found', 'is unknown', 'is wrong', 'Usage:'],
  // The kernel lacks the request or its filter.
  ...['not supported', 'Unsupported attribute'],
  // The interface has just been removed.
  ...['Cannot find device', 'No such device'],
  // iproute2 4.20 aborts after it has printed the VLAN tunnels.
  'Assertion',
]

/** Defines `try_listing <command>`, which always succeeds, and prints a mark after any other error. */
export const DEFINE_TRY_LISTING = `try_listing() {
  { error=$("$@" 2>&1 >&3); } 3>&1 && return
  case $error in
    ${HARMLESS_ERRORS.map((text) => `*'${text}'*`).join(' | ')}) ;;
    *) printf '\\n%s\\n' '${FAILURE_MARK}' ;;
  esac
}`

export const hasFailedListing = (output: string): boolean => output.includes(`\n${FAILURE_MARK}\n`)

export const removeFailureMarks = (output: string): string => output.replaceAll(`\n${FAILURE_MARK}\n`, '\n')

/** Returns the JSON of one listing, or an empty text if it failed. It may have opened its array by then. */
export const selectListedJson = (output = ''): string =>
  hasFailedListing(output) || output.trim() === '[' ? '' : output.trim()
