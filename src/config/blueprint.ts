import type { ExpectedCable } from '../text/net/cable.ts'
import {
  ConfigError,
  type ConfigIssue,
  createConfigIssue,
  parseYamlFile,
  sectionSchema,
  toConfigIssues,
} from './yml-file.ts'

const NAME = String.raw`(?:"([^"]+)"|([\w.-]+))`
const END = String.raw`${NAME}\s*:\s*${NAME}`
const CABLE = new RegExp(`^${END}\\s*--\\s*${END}$`)
/** What else a graph has: how it is called, its nodes, and how all is drawn. */
const NO_CABLE = new RegExp(`^((strict\\s+)?graph(\\s+${NAME})?|${NAME}|\\w+\\s*=.*)$`)

/**
 * The cables of a blueprint: a graph in DOT with edges such as `"leaf01":"swp51" -- "spine01":"swp1"`, or
 * JSON whose `links` are pairs of {node, interface}.
 * @throws ConfigMistakes with all that is wrong
 */
export async function parseBlueprint(path: string, text: string): Promise<ExpectedCable[]> {
  const found = text.trimStart().startsWith('{') ? await inJson(path, text) : inGraph(path, text)
  const mistakes = [...found.mistakes, ...doubled(found.cables)]
  if (mistakes.length > 0) throw new ConfigError(mistakes)
  if (found.cables.length === 0)
    throw new ConfigError([
      {
        path,
        message: 'the file defines no links; expected edges such as "leaf01":"swp51" -- "spine01":"swp1"',
      },
    ])
  return found.cables.map(({ cable }) => cable)
}

interface Found {
  readonly cables: readonly Placed[]
  readonly mistakes: readonly ConfigIssue[]
}

interface Placed {
  readonly cable: ExpectedCable
  /** A mistake where it stands. */
  at(what: string): ConfigIssue
}

function inGraph(path: string, text: string): Found {
  const cables: Placed[] = []
  const mistakes: ConfigIssue[] = []
  // Attributes and comments say nothing of cables; their lines still count.
  const plain = text.replace(/\/\*[\s\S]*?\*\/|(\/\/|^\s*#).*|\[[^\]]*\]/gm, (one) =>
    one.replace(/[^\n]/g, ' '),
  )
  for (const [i, line] of plain.split('\n').entries()) {
    const at = (what: string): ConfigIssue => ({ path, line: i + 1, message: what })
    for (const statement of line.split(/[;{}]/).map((one) => one.trim())) {
      const names = CABLE.exec(statement)
        ?.slice(1)
        .filter((one) => one !== undefined)
      if (names) cables.push({ cable: names as unknown as ExpectedCable, at })
      else if (statement !== '' && !NO_CABLE.test(statement))
        mistakes.push(
          at(
            `\`${statement}\` is not a valid link; expected an edge such as "leaf01":"swp51" -- "spine01":"swp1"`,
          ),
        )
    }
  }
  return { cables, mistakes }
}

async function inJson(path: string, text: string): Promise<Found> {
  const { z } = await import('zod')
  const file = await parseYamlFile(path, text)
  const name = (key: string) => z.string(`\`${key}\` must be a name`).min(1, `\`${key}\` must be a name`)
  const end = sectionSchema(
    z,
    { node: name('node'), interface: name('interface') },
    'a link endpoint must be {node, interface}',
  )
  const links = z.array(
    z.tuple([end, end], 'a link must be a pair of endpoints'),
    '`links` must be a list of pairs',
  )
  const content = z.object({ links }, '`content` must contain `links`')
  const isWrapped = 'content' in file.value
  const read = isWrapped ? z.object({ content }).safeParse(file.value) : content.safeParse(file.value)
  if (!read.success)
    return { cables: [], mistakes: read.error.issues.flatMap((issue) => toConfigIssues(issue, file)) }
  const found = 'content' in read.data ? read.data.content.links : read.data.links
  const before = isWrapped ? ['content', 'links'] : ['links']
  return {
    mistakes: [],
    cables: found.map(([here, there], i) => ({
      cable: [here.node, here.interface, there.node, there.interface],
      at: (what) => createConfigIssue(file, [...before, i], what),
    })),
  }
}

/** An interface has one cable. */
function doubled(cables: readonly Placed[]): ConfigIssue[] {
  const known = new Set<string>()
  return cables.flatMap(({ cable: [node, port, peer, peerPort], at }) =>
    [
      [node, port],
      [peer, peerPort],
    ].flatMap(([host, one]) => {
      const end = `${host} ${one}`
      if (known.has(end)) return [at(`${end} is used by more than one link`)]
      known.add(end)
      return []
    }),
  )
}
