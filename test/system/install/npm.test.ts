import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  chmodSync,
  chownSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { isBuiltin } from 'node:module'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { spawnCommand } from '../../../lab/cluster/run-cli.ts'
import { findProcessesUnder, removeFolder } from '../../../lab/util/cleanup.ts'
import { VERSION } from '../../../src/base/version.ts'
import { skip } from '../../setup/skip.ts'
import { callTool, connectMcp } from '../../support/mcp.ts'
import { until } from '../../support/until.ts'
import { asUser } from '../../support/user.ts'

const checkout = join(import.meta.dirname, '../../..')
/** Root installs the packages, so they are read-only for this user. */
const USER = { uid: 60_123 }
/** Without the checkout's Node 24: npm runs with the system's Node, as it does for a user. */
const PATH = (process.env.PATH ?? '')
  .split(delimiter)
  .filter((directory) => !directory.includes('/node_modules/'))
  .join(delimiter)
/** The demo's addresses are fixed, and a developer may have one running. */
const IN_OWN_NETWORK = ['unshare', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']

let directory: string
/** The `netq` of `npm install -g <tarball>`, and that of `npm install git+file://...` in a project. */
let fromTarball: string
let fromGit: string
let packedFiles: string[]

async function exec(cwd: string, command: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, PATH, TMPDIR: directory, npm_config_prefer_offline: 'true' }
  return (await promisify(execFile)(command, args, { cwd, env })).stdout
}

/** Commits the working tree to a new repository, which is then like a fresh clone: nothing is built. */
async function createRepository(path: string): Promise<void> {
  const git = (...args: string[]) =>
    exec(checkout, 'git', `--git-dir=${path}`, `--work-tree=${checkout}`, ...args)
  await exec(directory, 'git', 'init', '--quiet', '--bare', path)
  // npm's clone would otherwise compress all files and search them for deltas.
  await git('config', 'core.compression', '0')
  await git('config', 'pack.window', '0')
  await git('add', '--all')
  await git('-c', 'user.name=test', '-c', 'user.email=test@example.org', 'commit', '-qm', 'test')
}

beforeAll(async () => {
  chmodSync(tmpdir(), 0o711)
  directory = mkdtempSync(join(tmpdir(), 'i-'))
  chmodSync(directory, 0o755)
  const repository = join(directory, 'repository')
  const prefix = join(directory, 'prefix')
  const project = join(directory, 'my project')
  const installTarball = async () => {
    // The checkout is built. The installation from git covers installing the dependencies and building.
    rmSync(join(checkout, 'dist/licences.txt'), { force: true })
    await exec(checkout, 'npm', 'pack', '--pack-destination', directory)
    const tarball = join(directory, `netq-${VERSION}.tgz`)
    packedFiles = (await exec(directory, 'tar', '-tzf', tarball)).replaceAll(/^package\//gm, '').split('\n')
    await exec(directory, 'npm', 'install', '--global', '--prefix', prefix, tarball)
  }
  const installFromGit = async () => {
    await createRepository(repository)
    mkdirSync(project)
    writeFileSync(join(project, 'package.json'), '{}')
    await exec(project, 'npm', 'install', `git+file://${repository}`)
  }
  // Both must have ended before a failure removes their directory.
  for (const result of await Promise.allSettled([installTarball(), installFromGit()]))
    if (result.status === 'rejected') throw result.reason
  fromTarball = join(prefix, 'bin/netq')
  fromGit = join(project, 'node_modules/.bin/netq')
}, 600_000)

beforeEach(() => {
  const blocker = findNetworkBlocker()
  if (blocker) skip(blocker)
})

afterAll(() => removeFolder(directory))

/** A command line that runs `argv` in `/` as the unprivileged user, with only these variables. */
function asNewUser(variables: Record<string, string>, ...argv: string[]): string[] {
  const env = { PATH: '/usr/bin:/bin', NETQ_TEST_RUN: process.env.NETQ_TEST_RUN, ...variables }
  const assignments = Object.entries(env).map(([name, value]) => `${name}=${value}`)
  return asUser(USER, ['env', '--chdir=/', '--ignore-environment', ...assignments, ...argv])
}

/** The name must be short, or the demo's sockets do not fit below it. */
function createUserDirectory(name: string): string {
  const path = join(directory, name)
  mkdirSync(path)
  chownSync(path, USER.uid, USER.uid)
  return path
}

const runToEnd = (argv: readonly string[]) => spawnCommand(argv, process.env).done

test('the tarball contains the programs and their licenses, and depends on the packages that they load', () => {
  const programs = globSync('*.ts', { cwd: join(checkout, 'src/app/main') }).map((file) =>
    file === 'netq.ts' ? 'dist/netq.cjs' : `dist/${file.replace(/\.ts$/, '.js')}`,
  )
  expect(packedFiles).toEqual(
    expect.arrayContaining([...programs, 'dist/netq-standby.pl', 'dist/web/console.js', 'LICENSE']),
  )
  expect(packedFiles).toContain('packaging/netlab/netq.yml')
  const exceptManualPage = packedFiles.filter(
    (file) => !/^dist\/docs\/.*\bdevelopment[/_]fault-injection\./.test(file),
  )
  expect(
    exceptManualPage.filter((file) => /^(test|src|lab|bench|web)\/|\.tsx?$|bench|fault/.test(file)),
  ).toEqual([])

  const read = (file: string) => readFileSync(join(checkout, file), 'utf8')
  const bundles = Object.entries(JSON.parse(read('dist/packages.json')))
    .filter(([name]) => packedFiles.includes(`dist/${name}`))
    .map(([, packages]) => packages)
  const loaded = new Set(bundles.flatMap(({ loaded }) => loaded).filter((name) => !isBuiltin(name)))
  expect(Object.keys(JSON.parse(read('package.json')).dependencies).sort()).toEqual([...loaded].sort())

  for (const name of ['index.html.gz', 'licences.txt.gz']) expect(packedFiles).toContain(`dist/docs/${name}`)
  expect(packedFiles).toContain('dist/licences.txt')
  const licenses = read('dist/licences.txt')
  for (const path of new Set([
    ...bundles.flatMap(({ bundled }) => bundled),
    'node_modules/preact',
    'node_modules/uplot',
    'node_modules/vitepress',
  ]))
    expect(licenses).toMatch(new RegExp(`^${path.split('node_modules/').at(-1)} \\d`, 'm'))
})

test('the installation from git has the same programs as the tarball', () => {
  const list = (modules: string) => readdirSync(join(directory, modules, 'netq/dist'))
  expect(list('my project/node_modules')).toEqual(list('prefix/lib/node_modules'))
})

test.each([
  ['a tarball', () => fromTarball],
  ['git', () => fromGit],
])('installed from %s, --version and the help of watch lab work', async (_, netq) => {
  const variables = { HOME: '/nonexistent' }
  const version = await runToEnd(asNewUser(variables, netq(), '--version'))
  expect(version).toEqual({ status: 0, out: `netq ${VERSION}\n`, err: '' })
  const watch = await runToEnd(asNewUser(variables, netq(), 'watch', 'lab', '--help'))
  expect(watch).toMatchObject({ status: 0, out: expect.stringContaining('--detach') })
})

// A later test runs the demo that was installed from git.
test('installed from a tarball, demo --check works', async () => {
  const variables = { HOME: '/nonexistent', XDG_STATE_HOME: createUserDirectory('a') }
  const check = await runToEnd([...IN_OWN_NETWORK, ...asNewUser(variables, fromTarball, 'demo', '--check')])
  expect(check).toMatchObject({
    status: 0,
    out: expect.stringMatching(/ok {2}netq config ts restore .*\nacknowledged \d+, lost 0, duplicated 0/s),
  })
  expect(readdirSync(join(variables.XDG_STATE_HOME, 'netq/check/ts02/var/log/backup'))).not.toEqual([])
})

test('an assistant can connect to the installed package', async () => {
  const root = createUserDirectory('mcp')
  const client = await connectMcp(root, asNewUser({ NETQ_ROOT: root }, fromTarball, 'mcp'))
  onTestFinished(() => client.close())
  expect((await callTool(client, 'show_alerts')).untrusted.data.code).toBe('unanswered')
})

test('a second terminal finds the demo with the commands that it prints', async () => {
  const variables = { XDG_STATE_HOME: createUserDirectory('c') }
  const before = await runToEnd(asNewUser(variables, fromGit, 'show', 'agents'))
  const [, start] = /start a local demo: (.*)/.exec(before.err)
  const [command, ...args] = [...IN_OWN_NETWORK, ...asNewUser(variables, 'sh', '-c', `exec ${start} 2>&1`)]
  const demo = spawn(command, args, { stdio: ['ignore', 'pipe', 'ignore'] })
  const closed = once(demo, 'close')
  onTestFinished(() => void demo.kill('SIGKILL'))
  let output = ''
  demo.stdout.on('data', (text) => {
    output += text
  })
  await until('the demo runs', () => /Ctrl-C stops/.test(output) || demo.exitCode !== null, 180_000)
  expect(output).toContain('The demo is running.')
  expect(output).not.toContain('FAILED')

  const typeHint = (pattern: RegExp) => {
    const shell = asNewUser(variables, 'sh', '-c', pattern.exec(output)[0])
    return runToEnd(['nsenter', `--target=${demo.pid}`, '--net', ...shell])
  }
  expect(await typeHint(/^ .* show interfaces/m)).toMatchObject({
    status: 0,
    out: expect.stringMatching(/ lo +loopback /),
  })
  expect(await typeHint(/^ .* demo --start ts0\d/m)).toMatchObject({
    status: 0,
    out: expect.stringMatching(/^ts0\d is already running/),
  })

  demo.kill('SIGINT')
  await closed
  expect(findProcessesUnder(variables.XDG_STATE_HOME)).toEqual([])
})

test('hints name the plain command if it is on the PATH', async () => {
  const variables = { XDG_STATE_HOME: createUserDirectory('d'), PATH: `${directory}/prefix/bin:/usr/bin` }
  const { err } = await runToEnd(asNewUser(variables, 'netq', 'show', 'agents'))
  expect(err).toMatch(/start a local demo: netq demo\n$/)
})

test('a state directory of another user is neither used nor trusted', async () => {
  const variables = { XDG_STATE_HOME: createUserDirectory('e') }
  const planted = join(variables.XDG_STATE_HOME, 'netq')
  mkdirSync(planted)
  chmodSync(planted, 0o777)
  writeFileSync(join(planted, 'places.json'), 'not JSON')
  expect(await runToEnd([...IN_OWN_NETWORK, ...asNewUser(variables, fromTarball, 'demo')])).toMatchObject({
    status: 1,
    err: expect.stringContaining(`demo: ${planted} belongs to another user. Nothing was started.`),
  })
  const { err } = await runToEnd(asNewUser(variables, fromTarball, 'show', 'agents'))
  expect(err).toContain('netqd on this server is not responding')
})

test('without Redis, the demo says how to install it', async () => {
  const bin = createUserDirectory('bin')
  for (const name of ['readlink', 'apt-get', 'ip', 'openssl'])
    symlinkSync(`/usr/bin/${name}`, join(bin, name))
  expect(await runToEnd(asNewUser({ PATH: bin }, fromTarball, 'demo', '--check'))).toEqual({
    status: 1,
    out: '',
    err:
      'redis-server, redis-sentinel must be installed, and you are not root. Nothing was changed. ' +
      'As root, run: apt-get update && apt-get install --yes redis-server redis-sentinel\n',
  })
})
