import type { ExpectedCable } from '../text/net/expected-cable.ts'
import {
  ConfigError,
  type ConfigIssue,
  createConfigIssue,
  parseYamlFile,
  strictMappingSchema,
  toConfigIssues,
} from './yaml-validation.ts'

const NAME = String.raw`(?:"([^"]+)"|([\w.-]+))`
const EXAMPLE = '"leaf01":"swp51" -- "spine01":"swp1"'
const ENDPOINT = String.raw`${NAME}\s*:\s*${NAME}`
const EDGE = new RegExp(`^${ENDPOINT}\\s*--\\s*${ENDPOINT}$`)
/** DOT statements that are ignored: the graph header, nodes and attributes. */
const NON_EDGE_STATEMENT = new RegExp(`^((strict\\s+)?graph(\\s+${NAME})?|${NAME}|\\w+\\s*=.*)$`)

/**
 * Parses the expected topology: a DOT graph with edges such as `"leaf01":"swp51" -- "spine01":"swp1"`, or
 * JSON whose `links` are pairs of {node, interface}.
 * @throws ConfigError with all issues
 */
export async function parseCablingBlueprint(path: string, text: string): Promise<ExpectedCable[]> {
  const parsed = text.trimStart().startsWith('{') ? await parseJson(path, text) : parseDot(path, text)
  const issues = [...parsed.issues, ...findDuplicateEndpoints(parsed.cables)]
  if (issues.length > 0) throw new ConfigError(issues)
  if (parsed.cables.length === 0)
    throw new ConfigError([{ path, message: `the file defines no links; expected edges such as ${EXAMPLE}` }])
  return parsed.cables.map(({ cable }) => cable)
}

interface ParsedLinks {
  readonly cables: readonly LocatedLink[]
  readonly issues: readonly ConfigIssue[]
}

interface LocatedLink {
  readonly cable: ExpectedCable
  /** Creates an issue at this link's position in the file. */
  toIssue(message: string): ConfigIssue
}

function parseDot(path: string, text: string): ParsedLinks {
  const cables: LocatedLink[] = []
  const issues: ConfigIssue[] = []
  // Blank out attributes and comments, but keep their newlines so that line numbers stay correct.
  const stripped = text.replace(/\/\*[\s\S]*?\*\/|(\/\/|^\s*#).*|\[[^\]]*\]/gm, (match) =>
    match.replace(/[^\n]/g, ' '),
  )
  for (const [i, line] of stripped.split('\n').entries()) {
    const toIssue = (message: string): ConfigIssue => ({ path, line: i + 1, message })
    for (const statement of line.split(/[;{}]/).map((part) => part.trim())) {
      const names = EDGE.exec(statement)
        ?.slice(1)
        .filter((name) => name !== undefined)
      if (names) cables.push({ cable: names as unknown as ExpectedCable, toIssue })
      else if (statement !== '' && !NON_EDGE_STATEMENT.test(statement))
        issues.push(toIssue(`\`${statement}\` is not a valid link; expected an edge such as ${EXAMPLE}`))
    }
  }
  return { cables, issues }
}

async function parseJson(path: string, text: string): Promise<ParsedLinks> {
  const { z } = await import('zod')
  const file = await parseYamlFile(path, text)
  const name = (key: string) => z.string(`\`${key}\` must be a name`).min(1, `\`${key}\` must be a name`)
  const endpointKeys = { node: name('node'), interface: name('interface') }
  const endpoint = strictMappingSchema(z, endpointKeys, 'a link endpoint must be {node, interface}')
  const link = z.tuple([endpoint, endpoint], 'a link must be a pair of endpoints')
  const links = z.array(link, '`links` must be a list of pairs')
  const content = z.object({ links }, '`content` must contain `links`')
  const isWrapped = 'content' in file.value
  const result = isWrapped ? z.object({ content }).safeParse(file.value) : content.safeParse(file.value)
  if (!result.success)
    return { cables: [], issues: result.error.issues.flatMap((issue) => toConfigIssues(issue, file)) }
  const pairs = 'content' in result.data ? result.data.content.links : result.data.links
  const keyPath = isWrapped ? ['content', 'links'] : ['links']
  return {
    issues: [],
    cables: pairs.map(([local, remote], i) => ({
      cable: [local.node, local.interface, remote.node, remote.interface],
      toIssue: (message) => createConfigIssue(file, [...keyPath, i], message),
    })),
  }
}

/** An interface may appear in only one link. */
function findDuplicateEndpoints(cables: readonly LocatedLink[]): ConfigIssue[] {
  const seen = new Set<string>()
  return cables.flatMap(({ cable: [node, port, peer, peerPort], toIssue }) =>
    [`${node} ${port}`, `${peer} ${peerPort}`].flatMap((endpoint) => {
      if (seen.has(endpoint)) return [toIssue(`${endpoint} is used by more than one link`)]
      seen.add(endpoint)
      return []
    }),
  )
}
