import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { describe, expect, it } from 'vitest'

const root = resolve(import.meta.dirname, '../../..')

const under = (parent: string, ...names: string[]) => names.map((name) => `${parent}/${name}`)

/** Formatting and parsing, the tables' schemas and the definitions, none of which does I/O. */
const PURE = ['base/text', 'tables', 'definitions']
/** What a daemon needs to read its configuration and the store. */
const DAEMON = [...PURE, 'base/platform', 'base/config', 'store']

/** The model does no I/O, and each of its directories builds on those before it. */
const MODEL = under(
  'network',
  ...['memo', 'state', 'cabling', 'filtering', 'forwarding'],
  ...['graph', 'loss', 'evaluate', 'expectations', 'analysis'],
)
const listModelBelow = (name: string) => MODEL.slice(0, MODEL.indexOf(`network/${name}`))
const PATH_CHECKS = under('detect', 'check-engine', 'reachability')
const CHECKS = [...PATH_CHECKS, ...under('detect', 'redundancy', 'flows', 'checks')]
const CLUSTER = [...under('cluster', 'peers', 'pki', 'redis', 'backup'), 'cluster/ratelimit']

/** The layers that each layer may import, besides itself. `findLayer` gives the layer of a file. */
const allowedImports: Record<string, readonly string[]> = {
  query: [...DAEMON, ...MODEL, ...CHECKS, 'checks/monitor', 'history', 'stats', 'protocol/grammar', 'http'],
  console: [...PURE, 'cli', 'http', 'base/platform'],
  'cli/mcp': [...PURE, 'cli', 'protocol/grammar', 'base/platform'],
  cli: [...PURE, 'settings/cli', ...under('base', 'grammar', 'http', 'config', 'platform')],
  'settings/cli': [...PURE, 'cli', ...under('base', 'grammar', 'config', 'platform')],
  'app/container': [...PURE, 'cluster/upgrade', ...under('base', 'http', 'config', 'platform')],

  api: [...DAEMON, ...CLUSTER, 'settings/server', 'cluster/control', 'access/audit', 'access/auth', 'http'],
  'settings/server': [
    ...[...DAEMON, ...CLUSTER, 'api', 'cluster/control'],
    ...['access/audit', 'access/auth', 'notifier', 'http', 'protocol/grammar'],
  ],
  'cluster/control': [...DAEMON, ...CLUSTER, 'http'],
  'cluster/peers': [...PURE, 'cluster/pki', 'cluster/redis', 'http', 'base/platform'],
  'cluster/pki': [...PURE, 'cluster/redis', 'http', 'base/platform'],
  'cluster/redis': DAEMON,
  'cluster/backup': DAEMON,
  'cluster/health': [...PURE, 'store', 'http', 'base/platform'],
  'cluster/upgrade': [...PURE, 'store', 'http', 'base/platform'],
  'cluster/probes': [...PURE, 'store'],
  'cluster/pollers': [...PURE, 'store', 'base/platform'],
  'cluster/hosts': [...PURE, 'network/graph', 'network/expectations', 'store'],
  'cluster/support': ['definitions', 'store', ...under('base', 'http', 'config', 'platform')],
  'access/auth': [...PURE, 'access/audit', 'http', 'base/platform'],
  'access/audit': [...DAEMON, 'notifier'],
  'access/logins': [...DAEMON, 'cluster/redis'],
  'cluster/ratelimit': [...DAEMON, 'cluster/redis', 'http'],

  alerting: [...DAEMON, 'notifier', 'network/cabling', 'http'],
  'checks/monitor': [...PURE, ...MODEL, ...CHECKS, 'store'],
  checks: [...PURE, ...MODEL, ...CHECKS, 'history', 'store'],
  'checks/flows': [...PURE, ...MODEL, ...PATH_CHECKS],
  'checks/redundancy': ['base/text', 'tables', ...MODEL, ...PATH_CHECKS],
  'checks/reachability': [...PURE, ...MODEL, 'checks/engine'],
  'checks/engine': [...PURE, ...MODEL, 'history'],

  notifier: [...DAEMON, 'http'],
  history: [...DAEMON, 'http'],
  stats: [...DAEMON, 'http'],
  watch: [...DAEMON, 'agent', 'collect', 'cli', 'http'],
  poller: [...DAEMON, 'agent', 'collect', 'http'],
  agent: [...DAEMON, 'collect', 'http'],
  collect: [...PURE, 'base/platform'],

  'network/analysis': [...PURE, ...listModelBelow('analysis')],
  'network/expectations': [...PURE, ...listModelBelow('expectations')],
  'network/evaluate': [...PURE, ...listModelBelow('evaluate')],
  'network/loss': [...PURE, ...listModelBelow('loss')],
  'network/graph': [...PURE, ...listModelBelow('graph')],
  'network/forwarding': [...PURE, ...listModelBelow('forwarding')],
  'network/filtering': ['base/text', 'tables', 'network/memo'],
  'network/cabling': [...PURE, ...listModelBelow('cabling')],
  'network/state': [...PURE, 'network/memo'],
  'network/memo': [],

  store: DAEMON,
  'settings/shared': [...PURE, 'base/config'],
  definitions: PURE,
  tables: ['base/text'],
  http: ['definitions', 'base/platform', 'base/text'],
  'protocol/grammar': ['tables', 'base/text'],
  'base/config': ['base/platform', 'base/text'],
  'base/platform': ['base/text'],
  'base/text': [],
  // The browser can use only code that needs neither Node nor Redis.
  web: ['definitions', 'base/text'],
}
/** These may import anything. */
const WIRING = ['app', 'lab']

/** The layers that are not one directory, each with the files that belong to it. The first match counts. */
const LAYERS_BY_ROLE: readonly [layer: string, files: RegExp][] = [
  ['common', /^src\/(base\/)?[^/]+\.ts$/],
  ['definitions', /^src\/(\w+\/definitions|base\/messages|base\/protocol)\//],
  ['api', /^src\/(cluster|access|detect)\/api\//],
  ['alerting', /^src\/detect\/(alerts|cables|outages|thresholds)\//],
  ['settings/server', /^src\/settings\/(.*\/)?(server\/|(sections?|handlers)\.ts$)/],
  ['settings/cli', /^src\/settings\/(.*\/)?(cli\/|commands\.ts$)/],
  ['settings/shared', /^src\/settings\//],
]

function findLayer(file: string): string {
  const byRole = LAYERS_BY_ROLE.find(([, files]) => files.test(file))
  if (byRole) return byRole[0]
  const [top, child] = file.replace(/^src\//, '').split('/')
  return `${top}/${child}` in allowedImports ? `${top}/${child}` : top
}

interface Import {
  readonly from: string
  readonly to: string
  /** `file:line: text` */
  readonly where: string
  readonly typeOnly: boolean
}

/** Lists the relative imports in a source text: static, dynamic and re-exports. */
function listImports(from: string, text: string): Import[] {
  const pattern =
    /(?:^(import|export)(\s+type)?\b[\w$\s{},*]*?\bfrom\s*|^import\s*|\bimport\(\s*)['"](\.[^'"]+)['"]/gm
  return [...text.matchAll(pattern)].map((match) => {
    const line = text.slice(0, match.index).split('\n').length
    const to = relative(root, resolve(root, dirname(from), match[3] ?? ''))
    return { from, to, where: `${from}:${line}: ${match[0].replace(/\s+/g, ' ')}`, typeOnly: !!match[2] }
  })
}

function isUpward({ from, to, typeOnly }: Import): boolean {
  const layer = findLayer(from)
  const target = findLayer(to)
  if (layer === target || WIRING.includes(layer)) return false
  if (target === 'common' || (typeOnly && target === 'tables')) return false
  // What a setting shares counts as a definition.
  return !allowedImports[layer]?.includes(target === 'settings/shared' ? 'definitions' : target)
}

/** Returns the import lines of the first cycle, or an empty list. */
function findCycle(imports: readonly Import[]): string[] {
  const byFile = Map.groupBy(imports, ({ from }) => from)
  const done = new Set<string>()
  const walk = (file: string, path: readonly Import[]): string[] => {
    const start = path.findIndex(({ from }) => from === file)
    if (start >= 0) return path.slice(start).map(({ where }) => where)
    if (done.has(file)) return []
    for (const next of byFile.get(file) ?? []) {
      const cycle = walk(next.to, [...path, next])
      if (cycle.length > 0) return cycle
    }
    done.add(file)
    return []
  }
  for (const file of byFile.keys()) {
    const cycle = walk(file, [])
    if (cycle.length > 0) return cycle
  }
  return []
}

const files = ['src', 'lab', 'web'].flatMap((top) =>
  readdirSync(join(root, top), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name))
    .map((name) => `${top}/${name}`),
)
const imports = files.flatMap((file) => listImports(file, readFileSync(join(root, file), 'utf8')))

describe('imports', () => {
  it('go to lower layers only', () => {
    expect(imports.filter(isUpward).map(({ where }) => where)).toEqual([])
  })

  it('form no cycle', () => {
    expect(findCycle(imports)).toEqual([])
  })

  it('are in directories that have a rule', () => {
    const known = ['common', ...WIRING, ...Object.keys(allowedImports)]
    expect(files.filter((file) => !known.includes(findLayer(file)))).toEqual([])
  })
})

it('src has at most 18 directories, and its README explains each', () => {
  const entries = readdirSync(join(root, 'src'), { withFileTypes: true })
  const directories = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name)
  const readme = readFileSync(join(root, 'src/README.md'), 'utf8')
  expect(directories.length).toBeLessThanOrEqual(18)
  expect(directories.filter((name) => !readme.includes(`| \`${name}\` |`))).toEqual([])
})

describe('single responsibility', () => {
  it('only the agent loads the table parsers', () => {
    const agent = /^src\/(collect\/linux\/|agent\/|app\/netq-agent\.ts$)/
    const others = imports.filter(({ from, to }) => to.startsWith('src/collect/linux/') && !agent.test(from))
    expect(others.filter(({ from }) => !from.startsWith('lab/')).map(({ where }) => where)).toEqual([])
  })

  const listMatching = (directories: RegExp, code: RegExp) =>
    files.filter((file) => directories.test(file) && code.test(readFileSync(join(root, file), 'utf8')))

  it('only the evaluator calls the solver', () => {
    const others = /^src\/(?!network\/(graph|evaluate)\/)/
    expect(listMatching(others, /flow-solver\.ts|\.(get|find)\w*Solver\(/)).toEqual([])
  })

  it('only the evaluator and the trace follow a packet path by path', () => {
    expect(listMatching(/^src\/(?!network\/(forwarding|graph)\/)/, /new L3Forwarder/).sort()).toEqual([
      'src/network/evaluate/trace-steps.ts',
      'src/query/trace/trace.ts',
    ])
  })

  it('the model and the checks keep results by identity in one way', () => {
    expect(
      listMatching(
        /^src\/(network|detect\/(?!alerts|cables|outages|thresholds|api|definitions)[\w-]+)\//,
        /WeakMap/,
      ),
    ).toEqual(['src/network/memo/identity-cache.ts'])
  })

  it('the model stamps its changes only in the memo', () => {
    expect(listMatching(/^src\/network\//, /\bchangedAt\b/)).toEqual(['src/network/memo/memo.ts'])
  })

  it('the cts-auth API polls its peers in one module', () => {
    const commands = files.filter((file) => findLayer(file) === 'api')
    const asking = commands.filter((file) =>
      /\.pollPeers\(|setTimeout\(/.test(readFileSync(join(root, file), 'utf8')),
    )
    expect(asking).toEqual(['src/admin/core/cluster-poll.ts'])
  })

  it('the message catalogs do not import the wire protocols', () => {
    const protocols = /\/protocol\/|\/definitions\/(?!(engine|blocked-paths)\.ts$)/
    const upward = imports.filter(
      ({ from, to }) => from.startsWith('src/protocol/messages/') && protocols.test(to),
    )
    expect(upward.map(({ where }) => where)).toEqual([])
  })

  it('the product reaches InfluxDB only through src/stats/backend.ts', () => {
    const outside = imports.filter(
      ({ from, to }) =>
        to.startsWith('src/stats/influx/') && /^src\/(?!stats\/(influx\/|backend\.ts$))/.test(from),
    )
    expect(outside.map(({ where }) => where)).toEqual([])
  })

  it('src/app/main only starts what src/app defines', () => {
    const long = files.filter(
      (file) =>
        file.startsWith('src/app/main/') && readFileSync(join(root, file), 'utf8').split('\n').length > 20,
    )
    expect(long).toEqual([])
  })
})

describe('the layer rules', () => {
  const upward = (from: string, line: string) => listImports(from, line).some(isUpward)

  it('detect an upward import in each syntax', () => {
    expect(upward('src/cli/a.ts', `import { x } from '../store/x.ts'`)).toBe(true)
    expect(upward('src/cli/a.ts', `import type { x } from '../store/x.ts'`)).toBe(true)
    expect(upward('src/cli/a.ts', `import {\n  x,\n} from '../store/x.ts'`)).toBe(true)
    expect(upward('src/agent/a.ts', `export { x } from '../cli/x.ts'`)).toBe(true)
    expect(upward('src/tables/a.ts', `import '../base/platform/x.ts'`)).toBe(true)
    expect(upward('src/base/text/a.ts', `const x = await import('../platform/x.ts')`)).toBe(true)
    expect(upward('src/x.ts', `import { x } from './base/text/x.ts'`)).toBe(true)
    expect(upward('src/store/a.ts', `import { x } from '../../lab/x.ts'`)).toBe(true)
  })

  it('tell the files of a setting apart by their role', () => {
    const readsStore = `import { x } from '../../store/x.ts'`
    expect(upward('src/settings/a/section.ts', readsStore)).toBe(false)
    expect(upward('src/settings/a/schema.ts', readsStore)).toBe(true)
    expect(upward('src/settings/a/commands.ts', readsStore)).toBe(true)
    expect(upward('src/settings/a/commands.ts', `import { x } from './server/x.ts'`)).toBe(true)
    expect(upward('src/settings/a/schema.ts', `import { x } from './commands.ts'`)).toBe(true)
    expect(upward('src/settings/a/server/b.ts', `import { x } from '../cli/x.ts'`)).toBe(true)
    expect(upward('src/agent/a.ts', `import { x } from '../settings/a/schema.ts'`)).toBe(false)
    expect(upward('src/agent/a.ts', `import { x } from '../settings/a/section.ts'`)).toBe(true)
    expect(upward('src/base/text/a.ts', `import { x } from '../../settings/a/schema.ts'`)).toBe(true)
  })

  it('allow downward imports', () => {
    expect(upward('src/app/main/netq.ts', `import { x } from '../../cli/x.ts'`)).toBe(false)
    expect(upward('src/agent/a.ts', `import { x } from '../store/x.ts'`)).toBe(false)
    expect(upward('src/base/platform/a.ts', `import type { Row } from '../../tables/table.ts'`)).toBe(false)
    expect(upward('src/base/text/a.ts', `import { x } from '../x.ts'`)).toBe(false)
    expect(upward('src/base/text/a.ts', `// never import from '../../store/x.ts'`)).toBe(false)
  })

  it('detect a cycle and name its lines', () => {
    const cycle = [
      ...listImports('src/base/text/a.ts', `import { b } from './b.ts'`),
      ...listImports('src/base/text/b.ts', `\nimport { a } from './a.ts'`),
    ]
    expect(findCycle(cycle)).toEqual([
      `src/base/text/a.ts:1: import { b } from './b.ts'`,
      `src/base/text/b.ts:2: import { a } from './a.ts'`,
    ])
  })
})
