import { getText, listElements, listRoots } from './elements.ts'
import { decodeJunosJson } from './json.ts'

/** A longer response is a table. */
const MAX_ERROR_CHARS = 4000
const TEXT_ERROR = /^\s*(?:\^\s*)?((?:error:|warning:|syntax error|unknown command|permission denied).*)/i
/** Every device needs its routing daemon, so the lack of that one is a failure. */
const UNSUPPORTED =
  /syntax error|unknown command|not valid on|not supported|unrecognized command|not needed by config|(?<!routing) subsystem (is )?not running/i

function findMessage(text: string): string | undefined {
  // A warning may be followed by a response.
  if (!/^\s*\{\s*"/m.test(text)) return TEXT_ERROR.exec(text)?.[1]
  try {
    const output = decodeJunosJson(text)
    const roots = [output, ...listElements(output, 'rpc-reply')]
    const hasAnswer = Object.keys(output as object).some((key) => key.endsWith('-information'))
    const names = ['error', 'xnm:error', ...(hasAnswer ? [] : ['warning', 'xnm:warning'])]
    const [error] = roots.flatMap((root) => listRoots(root, ...names))
    return error === undefined ? undefined : (getText(error, 'message') ?? 'error')
  } catch {
    return TEXT_ERROR.exec(text)?.[1]
  }
}

/** Junos prints an error as text, or as an element of the JSON. */
export function classifyJunosError(text: string): 'unsupported' | 'failed' | undefined {
  // The NTP daemon runs only if it is configured.
  if (/^\S*ntpq: read: Connection refused/.test(text)) return 'unsupported'
  const message = text.length > MAX_ERROR_CHARS ? undefined : findMessage(text)
  if (message === undefined) return undefined
  return UNSUPPORTED.test(message) ? 'unsupported' : 'failed'
}
