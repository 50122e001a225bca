import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { describe, expect, it } from 'vitest'

const root = resolve(import.meta.dirname, '../../..')

const NETWORK_LAYERS = [
  'memo',
  'state',
  'cabling',
  'filtering',
  'forwarding',
  'graph',
  'loss',
  'evaluate',
  'expectations',
  'analysis',
].map((name) => `network/${name}`)
const VALIDATION_LAYERS = ['engine', 'reachability', 'redundancy', 'flows', 'checks', 'monitor'].map(
  (name) => `validation/${name}`,
)

/**
 * In src/settings, the role of a file is its layer, whichever setting it belongs to: `server` runs only in
 * cts-auth, `cli` only in the CLI, and `shared` anywhere, without I/O.
 */
function findSettingsRole(file: string): string {
  if (/\/(server\/|(sections?|handlers)\.ts$)/.test(file)) return 'server'
  return /\/(cli\/|commands\.ts$)/.test(file) ? 'cli' : 'shared'
}

/** The directories that each directory may import, besides itself. `contracts` implies `settings/shared`. */
const allowedImports: Record<string, readonly string[]> = {
  'src/settings/server': [
    ...['server/api', 'server/audit', 'server/auth', 'server/control'],
    ...['server/peers', 'server/pki', 'server/redis', 'server/backup', 'notifier'],
    ...['http', 'store', 'grammar', 'contracts', 'tables', 'config', 'platform', 'text'],
  ],
  'src/settings/cli': ['cli', 'grammar', 'tables', 'contracts', 'config', 'platform', 'text'],
  'src/settings/shared': ['contracts', 'tables', 'config', 'text'],
  'src/cluster/api': [
    'settings/server',
    ...['server/control', 'server/peers', 'server/pki', 'server/redis', 'server/backup', 'server/ratelimit'],
    ...['server/audit', 'server/auth', 'http', 'store', 'contracts', 'config', 'platform', 'text'],
  ],
  'src/cluster/control': [
    ...['server/peers', 'server/pki', 'server/redis', 'server/backup', 'server/ratelimit'],
    ...['http', 'store', 'contracts', 'config', 'platform', 'text'],
  ],
  'src/access/ratelimit': ['server/redis', 'http', 'store', 'contracts', 'config', 'platform', 'text'],
  'src/cluster/peers': ['server/pki', 'server/redis', 'contracts', 'http', 'platform', 'text'],
  'src/cluster/pki': ['server/redis', 'contracts', 'http', 'platform', 'text'],
  'src/cluster/redis': ['store', 'contracts', 'config', 'platform', 'text'],
  'src/cluster/probes': ['store', 'contracts', 'tables', 'text'],
  'src/cluster/pollers': ['store', 'contracts', 'platform', 'text'],
  'src/access/logins': ['server/redis', 'store', 'contracts', 'config', 'platform', 'text'],
  'src/cluster/hosts': ['network/graph', 'network/expectations', 'store', 'contracts'],
  'src/access/audit': ['notifier', 'store', 'contracts', 'config', 'platform', 'text'],
  'src/access/auth': ['server/audit', 'http', 'contracts', 'platform', 'text'],
  'src/cluster/backup': ['store', 'contracts', 'config', 'platform', 'text'],
  'src/cluster/health': ['http', 'store', 'contracts', 'tables', 'platform', 'text'],
  'src/collect': ['contracts', 'tables', 'platform', 'text'],
  'src/agent': ['collect', 'store', 'contracts', 'http', 'tables', 'config', 'platform', 'text'],
  'src/poller': ['agent', 'collect', 'store', 'contracts', 'http', 'tables', 'config', 'platform', 'text'],
  'src/detect/alerts': [
    'notifier',
    'network/cabling',
    'http',
    'store',
    'contracts',
    'tables',
    'config',
    'platform',
    'text',
  ],
  'src/notifier': ['http', 'store', 'contracts', 'tables', 'config', 'platform', 'text'],
  'src/app/container': ['http', 'contracts', 'config', 'platform', 'text'],
  'src/cluster/support': ['contracts', 'http', 'store', 'config', 'platform'],
  'src/stats': ['http', 'store', 'contracts', 'config', 'platform', 'text'],
  'src/history': ['http', 'store', 'contracts', 'tables', 'config', 'platform', 'text'],
  // The model does no I/O, and each of its directories builds on those before it.
  'src/network/memo': [],
  'src/network/state': ['network/memo', 'contracts', 'tables', 'text'],
  'src/network/cabling': ['network/memo', 'network/state', 'contracts', 'tables', 'text'],
  'src/network/filtering': ['network/memo', 'tables', 'text'],
  'src/network/forwarding': [
    'network/memo',
    'network/state',
    'network/cabling',
    'network/filtering',
    'contracts',
    'tables',
    'text',
  ],
  'src/network/graph': [...NETWORK_LAYERS.slice(0, -4), 'contracts', 'tables', 'text'],
  'src/network/loss': [...NETWORK_LAYERS.slice(0, -3), 'contracts', 'tables', 'text'],
  'src/network/evaluate': [...NETWORK_LAYERS.slice(0, -2), 'contracts', 'tables', 'text'],
  'src/network/expectations': [...NETWORK_LAYERS.slice(0, -1), 'contracts', 'tables', 'text'],
  'src/network/analysis': [...NETWORK_LAYERS, 'contracts', 'tables', 'text'],
  'src/detect/check-engine': [...NETWORK_LAYERS, 'history', 'contracts', 'tables', 'text'],
  'src/detect/reachability': [...NETWORK_LAYERS, 'validation/engine', 'contracts', 'tables', 'text'],
  'src/detect/redundancy': [...NETWORK_LAYERS, ...VALIDATION_LAYERS.slice(0, 2), 'tables', 'text'],
  'src/detect/flows': [...NETWORK_LAYERS, ...VALIDATION_LAYERS.slice(0, 2), 'contracts', 'tables', 'text'],
  'src/detect/checks': [
    ...[...NETWORK_LAYERS, ...VALIDATION_LAYERS.slice(0, 4)],
    ...['history', 'store', 'contracts', 'tables', 'text'],
  ],
  'src/detect/monitor': [...NETWORK_LAYERS, ...VALIDATION_LAYERS, 'store', 'contracts', 'tables', 'text'],
  'src/query': [
    ...NETWORK_LAYERS,
    ...VALIDATION_LAYERS,
    'history',
    'stats',
    'store',
    'grammar',
    'http',
    'contracts',
    'tables',
    'config',
    'platform',
    'text',
  ],
  'src/console': ['cli', 'http', 'contracts', 'platform', 'text'],
  'src/cli/mcp': ['cli', 'grammar', 'tables', 'contracts', 'platform', 'text'],
  'src/cli': ['settings/cli', 'grammar', 'tables', 'contracts', 'http', 'config', 'platform', 'text'],
  'src/store': ['contracts', 'tables', 'config', 'platform', 'text'],
  'src/base/http': ['contracts', 'platform', 'text'],
  'src/base/config': ['platform', 'text'],
  'src/contracts': ['tables', 'text'],
  'src/base/grammar': ['tables', 'text'],
  'src/tables': ['text'],
  'src/base/platform': ['text'],
  'src/base/text': [],
  // The browser can use only code that needs neither Node nor Redis.
  web: ['contracts', 'text'],
}
const wiring = ['src/app/main', 'src/app', 'lab']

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

/** Layers are the directories of `src`, those of its three divided ones, or a top-level directory. */
const layerDepth = (file: string) =>
  /^src\/(server|network|validation)\//.test(file) ? 3 : file.startsWith('src/') ? 2 : 1
const findLayer = (file: string) =>
  file.startsWith('src/settings/')
    ? `src/settings/${findSettingsRole(file)}`
    : file.split('/', layerDepth(file)).join('/')

const isCommon = (part: string) => /^src\/[^/]+\.ts$/.test(part)

function isUpward({ from, to, typeOnly }: Import): boolean {
  const part = findLayer(from)
  const target = findLayer(to)
  if (part === target || wiring.includes(part)) return false
  // Table types and the files directly in src are available to all layers.
  if ((typeOnly && target === 'src/tables') || isCommon(target)) return false
  const allowed = allowedImports[part] ?? []
  if (target === 'src/settings/shared') return part !== 'src/contracts' && !allowed.includes('contracts')
  return !allowed.some((name) => target === `src/${name}`)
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
    const known = [...wiring, ...Object.keys(allowedImports)]
    expect(files.filter((file) => !known.includes(findLayer(file)) && !isCommon(file))).toEqual([])
  })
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
    expect(listMatching(/^src\/(network|validation)\//, /WeakMap/)).toEqual([
      'src/network/memo/identity-cache.ts',
    ])
  })

  it('the model stamps its changes only in the memo', () => {
    expect(listMatching(/^src\/network\//, /\bchangedAt\b/)).toEqual(['src/network/memo/memo.ts'])
  })

  it('the cts-auth API polls its peers in one module', () => {
    const commands = files.filter((file) => file.startsWith('src/cluster/api/'))
    const asking = commands.filter((file) =>
      /\.pollPeers\(|setTimeout\(/.test(readFileSync(join(root, file), 'utf8')),
    )
    expect(asking).toEqual(['src/cluster/api/core/cluster-poll.ts'])
  })

  it('the message catalogs do not import the wire protocols', () => {
    const upward = imports.filter(
      ({ from, to }) => from.startsWith('src/base/messages/') && to.startsWith('src/base/protocol/'),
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
    expect(upward('src/tables/a.ts', `import '../platform/x.ts'`)).toBe(true)
    expect(upward('src/text/a.ts', `const x = await import('../platform/x.ts')`)).toBe(true)
    expect(upward('src/x.ts', `import { x } from './text/x.ts'`)).toBe(true)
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
    expect(upward('src/text/a.ts', `import { x } from '../settings/a/schema.ts'`)).toBe(true)
  })

  it('allow downward imports', () => {
    expect(upward('src/app/main/netq.ts', `import { x } from '../cli/x.ts'`)).toBe(false)
    expect(upward('src/agent/a.ts', `import { x } from '../store/x.ts'`)).toBe(false)
    expect(upward('src/platform/a.ts', `import type { Row } from '../tables/table.ts'`)).toBe(false)
    expect(upward('src/text/a.ts', `import { x } from '../x.ts'`)).toBe(false)
    expect(upward('src/text/a.ts', `// never import from '../store/x.ts'`)).toBe(false)
  })

  it('detect a cycle and name its lines', () => {
    const cycle = [
      ...listImports('src/text/a.ts', `import { b } from './b.ts'`),
      ...listImports('src/text/b.ts', `\nimport { a } from './a.ts'`),
    ]
    expect(findCycle(cycle)).toEqual([
      `src/text/a.ts:1: import { b } from './b.ts'`,
      `src/text/b.ts:2: import { a } from './a.ts'`,
    ])
  })
})
