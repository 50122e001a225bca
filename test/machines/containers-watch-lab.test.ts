import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { LabNetwork } from '../../lab/cluster/netns.ts'
import { spawnCommand } from '../../lab/cluster/run-cli.ts'
import { ContainerEngine, findEngineBlocker } from '../../lab/containers/engine.ts'
import { deployLeafSpine, importNodeImage, LabeledLab } from '../../lab/containers/labeled-lab.ts'
import { EapiReplay } from '../../lab/replay/eapi-replay.ts'
import { REPLAY_LOGIN } from '../../lab/replay/replay.ts'
import { runCleanups } from '../../lab/util/cleanup.ts'
import { skip } from '../setup/skip.ts'
import { expectSuccess } from '../support/containers.ts'
import { createOutputWaiter } from '../support/output-waiter.ts'
import { buildEosSwitch } from '../support/routed-switches.ts'
import { until } from '../support/until.ts'

const NETQ = resolve(import.meta.dirname, '../../bin/netq')
const HOST_ADDRESS = '10.0.0.5'
/** Stands in for an installed netq: it takes the ports on all addresses, and prints each one that is used. */
const INSTALLED_SERVER = `
for (const port of [6379, 26379, 9000, 9002, 9443])
  net.createServer((socket) => console.log(port) || socket.destroy()).listen(port)
console.log('listening')
process.stdin.on('end', () => process.exit()).resume()`

const TITLE = "netq watch lab, on containers with containerlab's labels"
const skipReason = findEngineBlocker() ?? (existsSync('/usr/lib/frr') ? undefined : 'the nodes need FRR')
if (skipReason !== undefined) it(TITLE, () => skip(skipReason))
else describe(TITLE, defineTests)

function defineTests(): void {
  const directory = mkdtempSync(join(tmpdir(), 'w-'))
  const labDirectory = join(directory, 'l')
  const network = new LabNetwork(`nqt-${process.env.NETQ_TEST_RUN}-w`, [
    { name: 'host', address: HOST_ADDRESS },
  ])
  const engine = new ContainerEngine(join(directory, 'engine'), network.namespacePath(HOST_ADDRESS))
  const lab = new LabeledLab(engine, 'clos', directory)
  const env = { ...engine.environment, NETQ_LAB_DIR: labDirectory, SUDO_USER: 'alice' }
  const netq = (...words: string[]) => spawnCommand([...engine.hostPrefix, NETQ, ...words], env).done
  const query = (...words: string[]) => netq('--lab', 'clos', ...words)
  const waitForQuery = createOutputWaiter(query)
  let installed: Program
  let terminal: Program

  class Program {
    output = ''
    readonly child: ChildProcess

    constructor(...argv: string[]) {
      const [command, ...args] = [...engine.hostPrefix, ...argv]
      this.child = spawn(command!, args, { env })
      for (const stream of [this.child.stdout!, this.child.stderr!])
        stream.setEncoding('utf8').on('data', (text) => {
          this.output += text.replaceAll('\r', '')
        })
    }

    waitFor(pattern: RegExp): Promise<void> {
      return until(`it prints ${pattern}`, () => {
        if (!pattern.test(this.output)) throw new Error(this.output)
        return true
      })
    }
  }

  async function watchInTerminal(): Promise<Program> {
    const program = new Program('script', '-qefc', `exec ${NETQ} watch lab`, '/dev/null')
    await program.waitFor(/^Watching\./m)
    return program
  }

  const listProcesses = async () =>
    (await lab.runOnHost('ps', '-eo', 'args'))
      .split('\n')
      .filter((line) => /watch-lab|dist\/|^redis|^nft/.test(line))

  async function expectNothingLeft(): Promise<void> {
    await expect.poll(listProcesses).toEqual([])
    expect(readdirSync(labDirectory)).toEqual([])
  }

  const logIn = (text: string) => {
    const origin = /https:\S+/.exec(text)![0]
    const body = JSON.stringify({ user: 'root', password: /password (\w+)/.exec(text)![1] })
    return lab.runOnHost('curl', '-sk', '-H', `origin: ${origin}`, '-d', body, `${origin}/console/session`)
  }

  beforeAll(async () => {
    network.create()
    await engine.start()
    await importNodeImage(engine, join(directory, 'image'))
    await deployLeafSpine(lab, { spines: 1, leaves: 2, hosts: 2 })
    await lab.addNode({ name: 'eos1', kind: 'ceos' })
    await lab.addNode({
      name: 'vm',
      command: 'cp /bin/sleep /tmp/qemu-system-x86 && exec /tmp/qemu-system-x86 infinity',
    })
    await lab.addLink('spine1:eth8', 'vm:eth1')
    installed = new Program(process.execPath, '-e', INSTALLED_SERVER)
    await installed.waitFor(/listening/)
    await until('BGP has converged', async () => {
      const routes = await Promise.all(
        [1, 2].map((n) => lab.configure(`leaf${n}`, `ip route show 172.16.${3 - n}.0/24`)),
      )
      return routes.every(Boolean)
    })
  }, 300_000)

  afterAll(() =>
    runCleanups(
      () => engine.remove(),
      () => network.remove(),
      () => rmSync(directory, { recursive: true, force: true }),
    ),
  )

  it('prints the console, an SSH tunnel and the nodes that it cannot see, and opens only that port', async () => {
    const listListeners = async () => (await lab.runOnHost('ss', '-Hltun')).match(/\S+:\d+/g) ?? []
    const before = await listListeners()
    terminal = await watchInTerminal()
    const port = /https:\/\/127\.0\.0\.1:(\d+)/.exec(terminal.output)![1]
    expect(terminal.output).toContain(`ssh -L ${port}:127.0.0.1:${port} alice@`)
    expect(terminal.output).toContain('eos1 is a gap (kind ceos).\nvm is a gap (runs qemu-system-x86).\n')
    expect((await listListeners()).filter((one) => !before.includes(one))).toEqual([`127.0.0.1:${port}`])
  })

  it('accepts each password once', async () => {
    expect(JSON.parse(await logIn(terminal.output))).toMatchObject({ role: 'administrator' })
    expect(JSON.parse(await logIn(terminal.output))).toMatchObject({ status: 403 })
    const another = await expectSuccess(netq('watch', 'lab', '--login'))
    expect(JSON.parse(await logIn(another))).toMatchObject({ role: 'administrator' })
  })

  it('answers queries at once', async () => {
    expect((await query('show', 'topology')).out).toMatch(/^leaf1 +eth1 +spine1 +eth1 +up/m)
    expect((await query('show', 'agents')).out.match(/^\w+(?= +Fresh)/gm)).toEqual([
      'h1',
      'h2',
      'leaf1',
      'leaf2',
      'spine1',
    ])
    expect((await query('trace', '172.16.2.2', 'from', 'h1')).out).toContain(
      'spine1:eth2 -- leaf2:eth2 -- h2:eth1',
    )
    expect((await query('check', 'coverage')).out).toMatch(/\bvm\b/)
    for (const check of ['bgp', 'cluster', 'reachability']) await expectSuccess(query('check', check))
  })

  it('prints a broken link and its repair, and has the time before in its history', async () => {
    await expectSuccess(query('add', 'snapshot', 'before'))
    await lab.configure('leaf1', 'ip link set eth2 down')
    await terminal.waitFor(/CRITICAL ALERT \d+: leaf1 eth2 to h1 eth1 is shut down/)
    await expectSuccess(query('trace', '172.16.2.2', 'from', 'h1', 'around', 'before'))
    await lab.configure('leaf1', 'ip link set eth2 up')
    await terminal.waitFor(/RESOLVED ALERT \d+: .* leaf1 eth2/)
    // The gap is an INFO.
    expect(terminal.output.match(/(?<!INFO) ALERT/g)).toHaveLength(2)
  })

  it('follows a new node, and its cable to a bridge of the host', async () => {
    await lab.addNode({ name: 'h3' })
    const pid = await lab.inspect('h3', '.State.Pid')
    await lab.runOnHost('ip', 'link', 'add', 'lan1', 'up', 'type', 'bridge')
    await lab.runOnHost(
      ...`ip link add port1 up master lan1 type veth peer name eth1 netns ${pid}`.split(' '),
    )
    await lab.configure('h3', 'ip link set eth1 up')
    await waitForQuery('show topology', /^h3 +eth1 +lan1 +port1 +up/m)
  })

  it("does not keep a removed node's link up, and notices that the node has left", async () => {
    const findHolders = `for pid in $(pgrep -x redis-server); do grep docker/netns /proc/$pid/mounts; done
      for view in $(find /proc/${readWatcherPid()}/fd -lname 'mnt:*'); do
        nsenter --mount=$view sh -c '[ -e /etc/passwd ] || grep docker/netns /proc/self/mounts'
      done; true`
    expect(await lab.runOnHost('sh', '-c', findHolders)).toBe('')
    await lab.removeNode('h3')
    await terminal.waitFor(/h3 has left the lab/)
    await until('its veth pair is gone', async () => !(await lab.runOnHost('ip', 'link')).includes('port1'))
  })

  it('polls a node once there is a credential for its driver', async () => {
    const namespace = `${basename(network.namespacePath(HOST_ADDRESS))}-eos`
    // `ip netns exec` then enters the container's network.
    const link = join('/run/netns', namespace)
    symlinkSync(join(await engine.findRoot('clab-clos-eos1'), '../ns/net'), link)
    onTestFinished(() => rmSync(link))
    const address = await lab.inspect('eos1', '.NetworkSettings.IPAddress')
    const device = new EapiReplay(buildEosSwitch(), { namespace, address, port: 443 })
    onTestFinished(() => device.remove())
    await device.start()
    await expectSuccess(
      query('add', 'credential', 'eos', 'password', 'user', REPLAY_LOGIN.user, REPLAY_LOGIN.password),
    )
    await terminal.waitFor(/eos1 is polled with the driver eos/)
    await waitForQuery('show devices', /^eos1 .* ok /m)
  })

  it('leaves nothing behind after Ctrl-C, and has not touched the installed server', async () => {
    terminal.child.stdin!.write('\x03')
    expect(await once(terminal.child, 'close')).toEqual([0, null])
    expect(terminal.output).toContain('Nothing is left behind.')
    await expectNothingLeft()
    expect([installed.output, installed.child.exitCode]).toEqual(['listening\n', null])
  })

  it('leaves nothing behind when its terminal closes', async () => {
    await watchInTerminal()
    await lab.runOnHost('sh', '-c', `kill -KILL $(ps -o ppid= -p ${readWatcherPid()})`)
    await expectNothingLeft()
  })

  it('ends its server when it is killed, and opens the history that it has kept', async () => {
    expect(await expectSuccess(netq('watch', 'lab', '--detach', '--keep'))).toContain('in the background')
    await expectSuccess(query('add', 'snapshot', 'first-run'))
    await lab.runOnHost('kill', '-KILL', readWatcherPid())
    await expect.poll(listProcesses).toEqual([])
    await expectSuccess(netq('watch', 'lab', 'clos', '--detach', '--keep'))
    await expectSuccess(query('trace', '172.16.2.2', 'from', 'h1', 'around', 'first-run'))
    expect(await expectSuccess(netq('watch', 'lab', '--stop'))).toContain(join(labDirectory, 'kept/clos'))
    expect([await listProcesses(), readdirSync(labDirectory)]).toEqual([[], ['kept']])
  })

  const readWatcherPid = (): string =>
    String(JSON.parse(readFileSync(join(labDirectory, 'watched/clos/watch.json'), 'utf8')).watcher.pid)
}
