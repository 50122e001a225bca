import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, cpSync, existsSync, mkdtempSync, realpathSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { type CommandOutput, spawnCommand } from '../../lab/cluster/run-cli.ts'
import { unpackChrony } from '../../lab/fabric/chrony.ts'
import { forwardPorts } from '../../lab/fabric/port-forward.ts'
import { findProcessesUnder, killProcessesUnder, removeFolder } from '../../lab/util/cleanup.ts'
import { CONSOLE_PORT } from '../../src/protocol/console/console-api.ts'
import { until } from './until.ts'
import { asUser, type User } from './user.ts'

const checkout = join(import.meta.dirname, '../..')

/** Copies the files that the demo needs. */
function clone(): string {
  const from = checkout
  const to = mkdtempSync(join(tmpdir(), 'd-'))
  const filter = (path: string) => !/^(deb(-uncompressed)?|engines|\.compile-cache)$/.test(basename(path))
  for (const name of ['dist', 'bin', 'package.json'])
    cpSync(join(from, name), join(to, name), { recursive: true, filter })
  symlinkSync(join(from, 'node_modules'), join(to, 'node_modules'))
  return to
}

export interface RunningDemo {
  readonly cwd: string
  readonly output: string
  /** The console's login, as printed. */
  readonly user: string
  readonly password: string
  /** Forwards the first server's console to this loopback address. @returns its URL */
  publishConsole(address: string): Promise<string>
  /** Runs a shell command as in a second terminal. */
  type(command: string): Promise<CommandOutput>
  /** Presses Ctrl-C, and expects that no process is left. */
  stop(): Promise<void>
}

/** `npm run demo` would rebuild first. */
const skipBuild = (command: string): string =>
  command.replace(/^npm run demo( --)?/, `${process.execPath} dist/demo.js`)

/**
 * Starts a demo in its own network namespace, because its addresses are fixed and another may be running.
 * @param owner the user of both terminals, if not root
 */
export async function startDemo(
  command: string,
  onCleanup: (clean: () => Promise<void>) => void = onTestFinished,
  owner?: User,
): Promise<RunningDemo> {
  // The demo cannot download anything from its namespace, and a fabric without NTP is never healthy.
  if (command.includes('--fabric')) unpackChrony()
  const cwd = clone()
  const asOwner = owner ? asUser(owner, ['env', `TMPDIR=${cwd}`]) : []
  if (owner) {
    chmodSync(tmpdir(), 0o711)
    execFileSync('chown', ['--recursive', '--no-dereference', String(owner.uid), cwd])
  }
  const line = `ip link set lo up && exec ${asOwner.join(' ')} ${skipBuild(command)} 2>&1`
  const demo = spawn('unshare', ['--net', 'sh', '-c', line], { cwd, stdio: ['ignore', 'pipe', 'ignore'] })
  const ended = once(demo, 'close')
  onCleanup(async () => {
    demo.kill('SIGKILL')
    await killProcessesUnder(cwd)
    // If this clone's path is too long for sockets, `--ha` runs elsewhere, behind this link.
    const haLink = join(cwd, '.demo/ha')
    if (existsSync(haLink)) await removeFolder(realpathSync(haLink))
    await removeFolder(cwd)
  })
  let output = ''
  demo.stdout.on('data', (text) => {
    output += text
  })
  await until('it runs', () => /Ctrl-C stops everything/.test(output) || demo.exitCode !== null, 300_000)
  expect(output).toContain('The demo is running.')
  const enter = ['nsenter', `--target=${demo.pid}`, '--net']
  const [, user = '', password = ''] = /User: (\S+) +Password: (\w{20}) /.exec(output) ?? []
  return {
    cwd,
    output,
    user,
    password,
    async publishConsole(host) {
      await forwardPorts(
        [...enter, process.execPath, join(cwd, 'dist/fabric.js'), 'forward'],
        [{ listen: { host, port: CONSOLE_PORT }, target: { host: '127.0.0.5', port: CONSOLE_PORT } }],
      )
      return `https://${host}:${CONSOLE_PORT}`
    },
    type: (typed) =>
      spawnCommand([...enter, '--wd', ...asOwner, 'sh', '-c', skipBuild(typed)], process.env).done,
    async stop() {
      demo.kill('SIGINT')
      await ended
      expect(findProcessesUnder(cwd)).toEqual([])
    },
  }
}

/** Logs in to a console from the second terminal. @returns the status and the body of the response */
export async function requestSession(demo: RunningDemo, url: string, login: object): Promise<unknown[]> {
  const headers = `-H 'origin: ${url}' -H 'content-type: application/json'`
  const curl = `curl -sk --noproxy '*' -w '%{stderr}%{http_code}' ${headers}`
  const { out, err } = await demo.type(`${curl} -d '${JSON.stringify(login)}' ${url}/console/session`)
  return [Number(err), JSON.parse(out)]
}

/** Expects that the printed login, and no other, administers each of the printed consoles. */
export async function expectConsoleLogin(demo: RunningDemo): Promise<void> {
  const urls = demo.output.match(/https:\/\/\S+/g) ?? []
  expect(urls).toEqual([5, 6, 7].map((last) => `https://127.0.0.${last}:9443`))
  const { user, password } = demo
  const logIn = (url: string, login: object) => requestSession(demo, url, login)
  for (const url of urls)
    expect(await logIn(url, { user, password })).toMatchObject([200, { user, administers: true }])
  expect(await logIn(urls[0]!, { user, password: 'wrong' })).toMatchObject([403, {}])
  expect(await logIn(urls[1]!, { user: 'nobody', password })).toMatchObject([403, {}])
}
