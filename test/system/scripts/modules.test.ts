import { spawn } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { modulesAreCurrent, node24 } from '../../../scripts/modules.mjs'

const ours = { os: [process.platform], cpu: [process.arch] }
const locked = {
  '': { version: '0.1.0' },
  'node_modules/a': { version: '1.0.0', integrity: 'sha512-a' },
  'node_modules/native': { version: '1.0.0', integrity: 'sha512-n', optional: true, ...ours },
  'node_modules/for-musl': {
    version: '1.0.0',
    integrity: 'sha512-m',
    optional: true,
    ...ours,
    libc: ['musl'],
  },
  'node_modules/for-mac': { version: '1.0.0', integrity: 'sha512-d', optional: true, os: ['darwin'] },
  'node_modules/of-mac': { version: '1.0.0', integrity: 'sha512-o', optional: true },
}
const { '': _, 'node_modules/a': a, 'node_modules/native': native } = locked
let root = ''

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'modules-'))
  writeFileSync(join(root, 'package-lock.json'), JSON.stringify({ packages: locked }))
})

afterEach(() => {
  rmSync(root, { recursive: true, force: true })
})

function install(packages: object): void {
  mkdirSync(dirname(node24(root)), { recursive: true })
  writeFileSync(node24(root), '')
  writeFileSync(join(root, 'node_modules/.package-lock.json'), JSON.stringify({ packages }))
}

it('packages are current if all for this platform match the lock file', () => {
  install({ 'node_modules/a': a, 'node_modules/native': native })
  expect(modulesAreCurrent(root)).toBe(true)
})

it('packages are stale if one is missing or has another version, or Node 24 is missing', () => {
  expect(modulesAreCurrent(root)).toBe(false)
  install({ 'node_modules/native': native })
  expect(modulesAreCurrent(root)).toBe(false)
  install({ 'node_modules/a': a })
  expect(modulesAreCurrent(root)).toBe(false)
  install({ 'node_modules/a': { ...a, version: '1.0.1' }, 'node_modules/native': native })
  expect(modulesAreCurrent(root)).toBe(false)
  install({ 'node_modules/a': a, 'node_modules/native': native })
  rmSync(node24(root))
  expect(modulesAreCurrent(root)).toBe(false)
})

describe('the lock file', () => {
  const { packages } = JSON.parse(readFileSync(resolve('package-lock.json'), 'utf8')) as {
    packages: Record<string, { optionalDependencies?: Record<string, string>; hasInstallScript?: boolean }>
  }

  /** True if the package at this path can resolve `name`, as Node does. */
  const finds = (path: string, name: string): boolean =>
    `${path ? `${path}/` : ''}node_modules/${name}` in packages ||
    (path !== '' && finds(path.slice(0, Math.max(0, path.lastIndexOf('node_modules/') - 1)), name))

  it('lists the optional packages of every platform, as npm ci requires', () => {
    const missing = Object.entries(packages).flatMap(([path, { optionalDependencies = {} }]) =>
      Object.keys(optionalDependencies).filter((name) => !finds(path, name)),
    )
    expect(missing).toEqual([])
  })

  it('has no install script that package.json does not deny', () => {
    const denied = Object.entries(packages)
      .filter(([path, { hasInstallScript }]) => path !== '' && hasInstallScript)
      .map(([path]) => [path.split('node_modules/').at(-1), false])
    const { allowScripts } = JSON.parse(readFileSync(resolve('package.json'), 'utf8'))
    expect(allowScripts).toEqual(Object.fromEntries(denied))
  })
})

describe('an unreachable registry', () => {
  /** Returns the setup's error for this registry and an empty npm cache. */
  async function install(registry: string): Promise<string> {
    const checkout = resolve(import.meta.dirname, '../../..')
    for (const name of ['package.json', 'package-lock.json', 'scripts', '.npmrc'])
      cpSync(join(checkout, name), join(root, name), { recursive: true })
    const body = `import { installModules } from './scripts/modules.mjs'
      await installModules(process.cwd(), 0, { answerMs: 500, installMs: 60_000 }).catch((error) => console.log(error.message))`
    const child = spawn(process.execPath, ['--input-type=module', '--eval', body], {
      cwd: root,
      env: {
        ...process.env,
        npm_config_registry: registry,
        npm_config_cache: join(root, 'cache'),
        TMPDIR: root,
      },
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    let said = ''
    child.stdout.on('data', (text) => {
      said += text
    })
    await new Promise((end) => child.on('close', end))
    return said
  }

  it('is reported when it accepts connections but never responds', async () => {
    const silent = createServer()
    await new Promise<void>((end) => silent.listen(0, '127.0.0.1', end))
    const registry = `http://127.0.0.1:${(silent.address() as { port: number }).port}/`
    onTestFinished(() => void silent.close())
    const taken = new Set<{ destroy(): void }>()
    silent.on('connection', (socket) => taken.add(socket))
    const said = await install(registry)
    for (const socket of taken) socket.destroy()
    expect(said).toContain(`The npm registry ${registry} cannot be reached (network timeout at: ${registry}`)
  })

  it('is reported when it refuses connections', async () => {
    const said = await install('http://127.0.0.1:9/')
    expect(said).toContain('The npm registry http://127.0.0.1:9/ cannot be reached (')
    expect(said).toContain('ECONNREFUSED 127.0.0.1:9)')
  })
})
