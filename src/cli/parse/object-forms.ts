/**
 * `netq show|add|set|del <noun>` for every object. A line is read this way only if it has no meaning as it
 * is, so these forms reserve no word and make no abbreviation ambiguous.
 */

type Words = readonly string[]
type CommandPrefixTest = (words: Words) => boolean

/** The verbs that each one can stand for, in the order in which they are tried. */
const VERBS: ReadonlyMap<string, Words> = new Map(
  Object.entries({
    ...{ show: ['show'], get: ['show'], list: ['show'], describe: ['show'] },
    ...{ add: ['add', 'set'], set: ['set', 'add'], create: ['add'] },
    ...{ del: ['del'], delete: ['del'], remove: ['del'] },
    ...{ accept: ['accept'], import: ['import'], learn: ['learn'], revoke: ['revoke'], test: ['test'] },
  }),
)

export const CHANNEL_TYPES: Words = ['slack', 'pagerduty', 'webhook', 'email', 'alertmanager']

export const addsChannel = (usage: string): boolean =>
  CHANNEL_TYPES.some((type) => usage.split(' ', 5).join(' ') === toChannelCommand(type))

const toChannelCommand = (type: string): string => `config ts add notifier ${type}`

/** The forms that help shows, where they are more than the command without `config ts`. */
const RENAMED: readonly (readonly [form: string, command: string])[] = [
  ...CHANNEL_TYPES.map((type) => [`add channel ${type}`, toChannelCommand(type)] as const),
  ['add filter', 'config ts add notifier filter'],
  ['del filter', 'config ts del notifier filter'],
  ['test channel', 'config ts notifier test'],
  ['show channels', 'config ts show notifier'],
]

/** By the verb and the singular noun. */
const SYNONYMS: ReadonlyMap<string, Words> = new Map(
  Object.entries({
    'add channel': ['config ts add notifier'],
    'show channel': ['config ts show notifier'],
    'test channel': ['config ts notifier test'],
    'add filter': ['config ts add notifier filter'],
    'del filter': ['config ts del notifier filter'],
    'add threshold': ['add tca', 'add tca event_id'],
    'set threshold': ['add tca tca_id'],
    'del threshold': ['del tca tca_id', 'del tca'],
    'show threshold': ['show tca', 'show tca tca_id'],
    'add silence': ['silence'],
    'del silence': ['unsilence'],
    'add change': ['change begin'],
    'del change': ['change delete'],
    'show planned-change': ['change list', 'change report'],
    'show trace': ['show trace summary'],
    'show enrollment-token': ['config ts show enrollment'],
    'show impact': ['show impact nodes'],
    'show node': ['show agents'],
    'show host': ['show agents'],
    'add node': ['setup node'],
    'add host': ['setup node'],
    'add agent': ['setup node'],
    'del node': ['decommission'],
    'del host': ['decommission'],
    'show servers': ['config ts show server'],
    'show cluster': ['config ts show server'],
    'show status': ['status'],
    'show setting': ['export'],
    // These could as well mean the servers of this node's agent, or the network's history.
    ...{ 'add server': [], 'del server': [], 'show server': [], 'show history': [] },
  }),
)

/** The spellings of NetQ 2 and later. */
const LATER_SPELLINGS: readonly (readonly [typed: string, meant: string])[] = [
  ['config add agent server', 'config add server'],
  ['config add cli server', 'config add server'],
  ['config del agent server', 'config del server'],
  ['add notification channel', 'config ts add notifier'],
  ['add notification filter', 'config ts add notifier filter'],
  ['add notification rule', 'config ts add notifier filter'],
  ['del notification channel', 'del channel'],
  ['del notification filter', 'config ts del notifier filter'],
  ...['channel', 'filter', 'rule'].map(
    (noun) => [`show notification ${noun}`, 'config ts show notifier'] as const,
  ),
]

/** Lists the commands that the words may stand for. Each starts with valid keywords. */
export function listObjectReadings(words: Words, isCommandPrefix: CommandPrefixTest): string[][] {
  for (const [typed, meant] of LATER_SPELLINGS) {
    const count = typed.split(' ').length
    const rest = words.slice(count).map((word) => (word === 'integration-key' ? `api-${word}` : word))
    if (words.slice(0, count).join(' ') === typed) return [[...meant.split(' '), ...rest]]
  }
  const [first = '', second = '', ...rest] = words
  if (!VERBS.has(first)) return isCommandPrefix([first]) ? [] : listHostReadings(words, isCommandPrefix)
  const singular = second.replace(/s$/, '')
  const nouns = [...new Set([second, singular, `${second}s`])]
  const heads = VERBS.get(first)!.flatMap(
    (verb) =>
      SYNONYMS.get(`${verb} ${second}`) ??
      SYNONYMS.get(`${verb} ${singular}`) ??
      nouns
        .flatMap((noun) => [`${verb} ${noun}`, `config ts ${verb} ${noun}`])
        .filter((head) => isCommandPrefix(head.split(' '))),
  )
  // The error for `get routes` is then that for `show routes`.
  if (heads.length === 0 && VERBS.get(first)!.length === 1) heads.push(`${VERBS.get(first)} ${second}`.trim())
  return heads
    .filter((head) => head !== `${first} ${second}`.trim())
    .map((head) => [...head.split(' '), ...rest])
}

function listHostReadings([host = '', ...rest]: Words, isCommandPrefix: CommandPrefixTest): string[][] {
  if (VERBS.get(rest[0] ?? '')?.[0] !== 'show') return []
  if (rest[1] === 'impact')
    return host.includes(',') ? [['show', 'impact', 'nodes', host, ...rest.slice(2)]] : []
  return listObjectReadings(rest, isCommandPrefix).flatMap((one) =>
    one[0] === 'show' ? [[host, ...one]] : [],
  )
}

/** These concern the servers themselves, or their short form is a query. */
const LONG_FORM_PATTERN =
  /^config ts (\w+ (server|history|backups|security|drill|certificate)|show (probes|retention|validation))\b/

/** `<integration>` keeps its name in the grammar, where it is the key of a released argument. */
export const renamePlaceholders = (text: string): string => text.replaceAll('<integration>', '<channel>')

/** Returns a usage line or an example, without `netq`, in the form that help shows. */
export function toObjectForm(line: string): string {
  const [form, command = ''] = RENAMED.find(([, one]) => `${line} `.startsWith(`${one} `)) ?? []
  if (form) return form + line.slice(command.length)
  const [, verb = ''] = /^config ts (\S+) /.exec(line) ?? []
  const isObjectVerb = verb.split('|').every((one) => VERBS.has(one))
  return isObjectVerb && !LONG_FORM_PATTERN.test(line) ? line.slice('config ts '.length) : line
}

/** Like toObjectForm, but `add notifier` without a type is `add channel` for a user who has typed that. */
export function toTypedForm(line: string, [, noun = '']: Words): string {
  const form = toObjectForm(line)
  return noun.startsWith('channel') ? form.replace(/^add notifier\b/, 'add channel') : form
}
