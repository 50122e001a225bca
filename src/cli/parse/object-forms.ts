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

export const addsChannel = (usage: string): boolean => usage.startsWith('add channel ')

/** By the verb and the singular noun. */
const SYNONYMS: ReadonlyMap<string, Words> = new Map(
  Object.entries({
    'add silence': ['silence'],
    'del silence': ['unsilence'],
    'add change': ['change begin'],
    'del change': ['change delete'],
    'show planned-change': ['change list', 'change report'],
    'show trace': ['show trace summary'],
    'show enrollment-token': ['show enrollment'],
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

/** Lists the commands that the words may stand for. Each starts with valid keywords. */
export function listObjectReadings(words: Words, isCommandPrefix: CommandPrefixTest): string[][] {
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
