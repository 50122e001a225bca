import { shortenAtClause } from '../../base/text/format/clauses.ts'
import { formatNames } from '../../base/text/format/names.ts'

const MAX_LINES = 5
const MAX_NAMED_OBJECTS = 2
const MAX_CONDITION_CHARS = 300
const SEPARATOR = ': '
/** Such as `EVPN` or `IS-IS`. */
const LABEL_PATTERN = /^[A-Z]\S*$/
/** Plain words in a row, which the name of an object does not have. */
const SENTENCE_PATTERN = /(?:^| )[a-z]+ [a-z]+(?: |$)/

/** One statement, and the objects that it is true of. */
interface Line {
  readonly objects: string[]
  readonly parts: readonly string[]
  /** The number of conditions that it stands for. */
  count: number
}

/** A message is `<object>: <statement>: <reason>`, with a label before or after the object, or a sentence. */
function parseMessage(message: string): { object: string; parts: string[] } {
  const parts = message.split(SEPARATOR)
  const length = parts.length > 2 && LABEL_PATTERN.test(parts[0]!) ? 2 : 1
  const object = parts.slice(0, length).join(SEPARATOR)
  const isSentence = parts.length === 1 || SENTENCE_PATTERN.test(object)
  return isSentence ? { object: '', parts } : { object, parts: parts.slice(length) }
}

const listStatements = (parts: readonly string[]): string[] => parts.filter((part) => part.includes(' '))

const markClauses = (text: string): string => `\n${text.replaceAll(/[,;:] | (?=\()/g, '\n')}\n`

/** Returns true if a text says all that another does, word for word. */
const hasClauses = (text: string, other: string): boolean => markClauses(text).includes(markClauses(other))

/**
 * Lists the conditions that add to the fault of an alert. Each statement is made once: objects with the same
 * one share a line, and a reason that has been given is left out.
 * @param count the number of all conditions, of which `conditions` are the first
 */
export function listRelated(conditions: readonly string[], count: number, fault: string): string[] {
  const ownObject = parseMessage(fault).object
  const likeFault: Line = { objects: [], parts: ['the same'], count: 0 }
  const lines = [likeFault]
  const lineByStatement = new Map<string, Line>()
  const findLine = (part: string) => (hasClauses(fault, part) ? likeFault : lineByStatement.get(part))
  for (const message of new Set(conditions)) {
    if (hasClauses(fault, message)) continue
    const { object, parts } = parseMessage(shortenAtClause(message, MAX_CONDITION_CHARS))
    const statements = listStatements(parts)
    const repeated = statements.filter(findLine)
    if (repeated.length > 0 && repeated.length === statements.length) {
      const same = findLine(repeated[0]!)!
      if (object !== '' && object !== ownObject && !same.objects.includes(object)) same.objects.push(object)
      same.count++
      continue
    }
    const line = { objects: [object], parts: parts.filter((part) => !repeated.includes(part)), count: 1 }
    for (const part of listStatements(line.parts)) lineByStatement.set(part, line)
    lines.push(line)
  }
  const filled = lines.filter(({ objects }) => objects.length > 0)
  const omitted = filled.slice(MAX_LINES).reduce((sum, line) => sum + line.count, count - conditions.length)
  return [...filled.slice(0, MAX_LINES).map(formatLine), ...(omitted > 0 ? [`and ${omitted} more`] : [])]
}

function formatLine({ objects, parts }: Line): string {
  const subject = formatNames(objects.filter(Boolean), MAX_NAMED_OBJECTS, 'other')
  return [subject, ...parts].filter(Boolean).join(SEPARATOR)
}
