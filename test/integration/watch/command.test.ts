import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { runNetqInProcess, spawnCommand } from '../../../lab/cluster/run-cli.ts'
import { COMPLETE_SUBCOMMAND } from '../../../src/cli/parse/completion.ts'
import { LabScanner } from '../../../src/watch/discovery/containerlab.ts'
import { DockerClient } from '../../../src/watch/discovery/docker.ts'
import { readDeclaredNodes } from '../../../src/watch/discovery/topology-file.ts'
import { ensurePrograms } from '../../../src/watch/required-programs.ts'

const checkout = resolve(import.meta.dirname, '../../..')
let directory: string
let env: Record<string, string>
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'watch-'))
  env = {
    PATH: process.env.PATH!,
    DOCKER_HOST: `unix://${directory}/docker.sock`,
    NETQ_LAB_DIR: join(directory, 'labs'),
    NETQ_ROOT: join(directory, 'root'),
  }
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

/** Runs the command with a user ID of the test's choice, since it stops before it needs the rights. */
function watchLab(words: string[], uid = 0) {
  const node = [process.execPath, '--import', `data:text/javascript,process.getuid=()=>${uid}`]
  return spawnCommand([...node, join(checkout, 'scripts/watch-lab.mjs'), 'watch', 'lab', ...words], env).done
}

async function startFakeDocker(respond: (path: string) => unknown, status = 200): Promise<void> {
  const server = createServer(({ url }, response) =>
    response.writeHead(status).end(JSON.stringify(respond(url!))),
  )
  await once(server.listen(join(directory, 'docker.sock')), 'listening')
  onTestFinished(() => void server.close())
}

const toContainer = (lab: string, labels = {}) => ({
  Id: 'a'.repeat(64),
  Labels: { containerlab: lab, 'clab-node-name': 'r1', 'clab-node-kind': 'linux', ...labels },
})

describe('netq watch lab', () => {
  it('needs root', async () => {
    expect(await watchLab(['my lab'], 1000)).toMatchObject({
      status: 1,
      err: `netq: only root can read the nodes of a lab. Nothing was changed. Run \`sudo ${checkout}/bin/netq watch lab 'my lab'\`.\n`,
    })
  })

  it.each([
    [['--fast'], '--fast is not an option'],
    [['a', 'b'], 'expected at most one lab name'],
    [['--port', '70000'], '--port takes a number'],
    [['--port'], '--port takes a number'],
    [['--keep=no'], '--keep takes no value'],
    [['--stop', '--keep'], '--stop cannot be combined with --keep'],
  ])('rejects %j', async (words, problem) => {
    expect(await watchLab(words)).toMatchObject({ status: 3, err: expect.stringContaining(problem) })
  })

  it('says that Docker is missing, or elsewhere', async () => {
    expect((await watchLab([])).err).toContain(`Docker's socket ${directory}/docker.sock does not exist`)
    env.DOCKER_HOST = 'ssh://lab-host'
    expect((await watchLab([])).err).toContain('Run netq on the machine that runs the lab')
  })

  it.each([
    ['refuses', () => ({}), 403, /refused to describe its containers \(HTTP status 403\)/],
    ['sends another format', () => [{ Id: '../x', Labels: {} }], 200, /Docker's reply/],
    ['sends too much', () => 'x'.repeat(17 * 2 ** 20), 200, /exceeds 16 MiB/],
  ])('says that Docker %s', async (_, respond, status, problem) => {
    await startFakeDocker(respond, status)
    expect(await watchLab([])).toMatchObject({ status: 3, err: expect.stringMatching(problem) })
  })

  it("does not take containerlab's helpers for a lab", async () => {
    await startFakeDocker(() => [toContainer('a', { 'tool-type': 'sshx' })])
    expect(await watchLab([])).toMatchObject({ status: 1, err: expect.stringContaining('no lab is running') })
  })

  it('lists the labs if there are several, or if the name is unknown', async () => {
    await startFakeDocker(() => [toContainer('dc'), toContainer('dc'), toContainer('w\x1ban')])
    const { status, err } = await watchLab([])
    expect([status, err]).toEqual([
      1,
      expect.stringMatching(/\ndc +2\nw.an +1\n\nnetq: several labs are running/),
    ])
    expect(err).not.toContain('\x1b')
    expect((await watchLab(['core'])).err).toMatch(/\ndc +2\n.*no lab named core is running/s)
  })

  it('makes no directory of a name that is a path', async () => {
    await startFakeDocker(() => [toContainer('../x')])
    expect((await watchLab([])).err).toContain('a lab name has up to 100 letters')
    expect(existsSync(env.NETQ_LAB_DIR)).toBe(false)
  })

  it('removes what a killed watcher has left, and nothing else', async () => {
    const stale = join(directory, 'labs/watched', 'stale')
    const foreign = join(directory, 'labs/watched', 'foreign')
    for (const path of [stale, foreign]) mkdirSync(path, { recursive: true })
    writeFileSync(join(stale, 'watch.json'), '{}')
    expect(await watchLab(['--stop'])).toMatchObject({ status: 0, out: 'No such lab is being watched.\n' })
    expect([existsSync(stale), existsSync(foreign)]).toEqual([false, true])
  })
})

it("does not read a process that merely has a container's pid", async () => {
  const details = {
    ...toContainer('a'),
    Path: 'sh',
    State: { Pid: process.pid },
    Config: { Image: 'frr' },
    HostConfig: { NetworkMode: 'clab' },
    NetworkSettings: {},
  }
  await startFakeDocker((path) => (path.startsWith('/containers/json') ? [toContainer('a')] : details))
  await expect(new LabScanner(new DockerClient(env), 'a').scan()).rejects.toThrow(
    'not processes of this machine',
  )
})

describe("containerlab's file", () => {
  const read = () => readDeclaredNodes(join(directory, 'r1'))
  const getPath = () => join(directory, 'topology-data.json')

  it('names the nodes', () => {
    writeFileSync(getPath(), '{"nodes": {"r1": {"kind": "srl", "longname": "clab-a-r1", "index": "0"}}}')
    expect(read()).toEqual({ r1: { kind: 'srl', longname: 'clab-a-r1' } })
  })

  it('is not quoted in an error, and has a limit', () => {
    writeFileSync(getPath(), 'secret')
    expect(read).toThrow(new Error(`${getPath()} is not in containerlab's format`))
    writeFileSync(getPath(), Buffer.alloc(9 * 2 ** 20))
    expect(read).toThrow('exceeds 8 MiB')
  })

  it('may be neither a link nor a pipe', () => {
    writeFileSync(join(directory, 'other'), '{"nodes": {}}')
    symlinkSync('other', getPath())
    expect(read).toThrow('ELOOP')
    rmSync(getPath())
    spawnSync('mkfifo', [getPath()])
    expect(read).toThrow(/not a (regular )?file/)
  })
})

describe('a missing Redis', () => {
  const addProgram = (name: string, output = '') =>
    writeFileSync(join(directory, name), `#!/bin/sh\necho ${output}\n`, { mode: 0o755 })
  const ensure = (answer: boolean | undefined, install) =>
    ensurePrograms({ PATH: directory }, { confirm: async () => answer }, install)
  beforeEach(() => {
    for (const name of ['apt-get', 'openssl', 'ip', 'setpriv', 'unshare']) addProgram(name)
  })

  it.each([false, undefined])('is not installed if the answer is %s', async (answer) => {
    const install = vi.fn()
    await expect(ensure(answer, install)).rejects.toThrow('run `apt-get install redis-server`')
    expect(install).not.toHaveBeenCalled()
  })

  it('is installed if the user agrees', async () => {
    const install = vi.fn(async () => addProgram('redis-server', 'Redis server v=7.0.15'))
    await ensure(true, install)
    expect(install.mock.calls).toEqual([[['redis-server']]])
  })

  it('includes one that is too old', async () => {
    addProgram('redis-server', 'Redis server v=6.0.16')
    await expect(ensure(true, vi.fn())).rejects.toThrow('needs Redis 7 or later, and redis-server is 6.0.16')
  })
})

describe('the CLI', () => {
  const netq = (...words: string[]) => runNetqInProcess(words, env)
  const complete = async (...words: string[]) => (await netq(COMPLETE_SUBCOMMAND, ...words)).out.split('\n')
  const addWatchedLab = () => {
    mkdirSync(join(directory, 'labs/watched/dc/ts'), { recursive: true })
    writeFileSync(join(directory, 'labs/watched/dc/watch.json'), '{"name": "dc"}')
  }

  it('queries a host named watch', async () => {
    const run = (host: string) => spawnCommand([join(checkout, 'bin/netq'), host, 'show', 'labels'], env).done
    expect(await run('watch')).toEqual(await run('leaf01'))
  })

  it('has the command in its help and completion', async () => {
    addWatchedLab()
    for (const words of [['help'], ['help', 'list'], ['help', 'containerlab']])
      expect((await netq(...words)).out).toMatch(/^ *netq watch lab /m)
    expect(await complete('wat')).toContain('watch')
    expect(await complete('watch', '')).toEqual(expect.arrayContaining(['lab', 'show']))
    expect(await complete('watch', 'lab', '')).toEqual(expect.arrayContaining(['dc', '--detach', '--stop']))
    expect(await complete('--lab', '')).toEqual(['dc', ''])
    expect(await complete('--lab', 'dc', 'tra')).toContain('trace')
  })

  it('never sends a command for a lab to the installed netq', async () => {
    expect(await netq('--lab', 'dc', 'show', 'agents')).toMatchObject({
      status: 1,
      err: expect.stringMatching(/not being watched|only root/),
    })
    addWatchedLab()
    for (const command of ['config restart agent', 'setup yes'])
      expect((await netq('--lab', 'dc', ...command.split(' '))).err).toContain(
        'does not apply to a watched lab',
      )
  })

  it('explains that the system packages lack the command', async () => {
    const installed = join(directory, 'usr/lib/netq/netq.cjs')
    cpSync(join(checkout, 'dist/netq.cjs'), installed)
    expect(await spawnCommand([process.execPath, installed, 'watch', 'lab'], env).done).toMatchObject({
      status: 3,
      err: expect.stringContaining('the .deb and .rpm packages do not include `watch lab`'),
    })
  })
})
