import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { LabServer } from '../../lab/cluster/server.ts'
import { findMachineBlocker } from '../../lab/machines/base-image.ts'
import { EXTERNAL_HOST, GUIDE_HOSTS, MachineSet } from '../../lab/machines/machine-set.ts'
import { readSecrets } from '../../src/base/config/secrets.ts'
import { requireSecretsKey } from '../../src/base/config/secrets-key.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { skip } from '../setup/skip.ts'
import { expectSuccess } from '../support/containers.ts'
import { expectHealthy, expectTable, readGuideSections, runGuideStep } from '../support/ha-guide.ts'
import { createInstalledImages } from '../support/installed-images.ts'
import { Load } from '../support/load.ts'
import { readLoggedErrors, saveLogsOnFailure } from '../support/machines.ts'
import { PacketCapture } from '../support/packet-capture.ts'
import { SECRET } from '../support/receiver.ts'
import { RemoteReceiver } from '../support/remote-receiver.ts'
import { until } from '../support/until.ts'

/** A host that the guide does not have. */
const FURTHER_HOST = { name: 'leaf01', address: '10.0.0.21' }
const NODES = ['switch', FURTHER_HOST.name]
/** The switch reaches only the two ports that the guide names. */
const SWITCH_FIREWALL = `table inet guide { chain output {
  type filter hook output priority 0; policy drop;
  oif lo accept; tcp dport { 6379, 26379 } accept;
}; }`
/** Without repetition, so that Redis's compression keeps at least one half of each in one piece. */
const CREDENTIAL = { name: 'qzvkxwjpmbhygfdu', community: 'Rk7Tq2Zx9Vw4Jm6Y' }
/** An interface of the switch. */
const INTERFACE = 'canary0'
/** Sent in clear text, to prove that the capture would show it. */
const PROBE_TEXT = 'text-in-the-clear'

const blocker = findMachineBlocker()
const page = readGuideSections()
let folder = ''
let images: ReturnType<typeof createInstalledImages>
let set: MachineSet
let load: Load
let capture: PacketCapture
const receiver = new RemoteReceiver()

const on = (name: string) => set.getMachine(name === 'netq-ts' ? 'ts01' : name)

const run = (name: string, command: string) => expectSuccess(on(name).type('cumulus', command))

function runInNetwork(name: string, ...argv: string[]): void {
  const [enter = '', ...args] = set.enterNetwork(name)
  execFileSync(enter, [...args, ...argv])
}

const waitUntilFresh = (hostname: string) =>
  expect
    .poll(() => run('ts01', `netq ${hostname} show agents; true`))
    .toMatch(new RegExp(`^${hostname} +Fresh `, 'm'))

/** Lists the secrets of the cluster, the agents, the channel and the credential. */
function listSecrets(): string[] {
  const paths = resolvePaths(on('ts01').root)
  const { key, reader, notifier, replica, sentinel } = readSecrets(paths)!
  const ofCluster = [key, requireSecretsKey(paths), reader, notifier, replica, sentinel]
  const ofAgents = ['ts01', 'ts02', ...NODES].map((name) =>
    readFileSync(resolvePaths(on(name).root).agentSecret, 'utf8').trim(),
  )
  return [...ofCluster, ...ofAgents, SECRET, CREDENTIAL.community]
}

/** Also finds a text that is split in two, as between two packets. */
const containsHalf = (data: Buffer, text: string) =>
  [text.slice(0, text.length / 2), text.slice(text.length / 2)].some((half) => data.includes(half))

/** Runs one section of the guide, checking all machines after each command. */
async function follow(heading: string): Promise<void> {
  for (const step of page.get(heading)!) {
    await runGuideStep(on(step.on), step)
    await expectHealthy(set.machines)
  }
}

/** Expects these servers to hold every acknowledged change once, in order. */
async function expectNothingLost(...names: string[]): Promise<void> {
  for (const { name, address, root } of names.map(on)) {
    await until(`${name} holds everything once`, async () => {
      const { acknowledged, ...verdict } = await load.check(new LabServer(name, address, root))
      expect(verdict).toEqual({ lost: 0, duplicated: 0, faults: [] })
      return acknowledged > 0
    })
  }
}

async function waitForIdleNetqd(name = FURTHER_HOST.name): Promise<void> {
  await until(`netqd on ${name} is idle`, async () => {
    const { out } = await on(name).system('systemctl', 'show', '--property=StatusText', 'netqd')
    return out.startsWith('StatusText=Idle')
  })
}

/** Expects healthy servers, no failed units, and new acknowledgments. */
async function expectClusterHealthy(...names: string[]): Promise<void> {
  for (const name of names) await expectTable(on(name))
  await expectHealthy(set.machines)
  await load.waitForWrites()
}

if (blocker !== undefined) it('NetQ HA guide on booted machines', () => skip(blocker))
else describe('NetQ HA guide on booted machines', defineTests)

function defineTests() {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    images = createInstalledImages(folder)
    const hosts = [...GUIDE_HOSTS, FURTHER_HOST].map((host) =>
      NODES.includes(host.name) ? { ...host, base: images.node.image } : host,
    )
    set = new MachineSet(`nqt-${process.env.NETQ_TEST_RUN}-`, folder, images.server.image, hosts)
    set.create()
    // The guide's commands then find netqd idle on the switch. On a server the setting has no effect.
    for (const name of [...NODES, 'ts01'])
      on(name).addFile(
        '/etc/systemd/system/netqd.service.d/idle.conf',
        '[Service]\nEnvironment=NETQ_IDLE_SECONDS=1\n',
      )
    runInNetwork('switch', 'nft', SWITCH_FIREWALL)
    runInNetwork('switch', 'ip', 'link', 'add', INTERFACE, 'type', 'bridge')
    await receiver.start(set.outside, EXTERNAL_HOST.address)
    capture = new PacketCapture(join(folder, 'traffic.pcap'))
    // The receiver is an outside service, and takes plain HTTP.
    await capture.start(set.bridgeNamespace, `not tcp port ${new URL(receiver.url).port}`)
  }, 300_000)

  afterAll(async () => {
    await Promise.all([load?.stop(), capture?.stop(), receiver.stop()])
    set?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => set.machines)

  it('the packages install into an image chroot without /proc', () => {
    expect(images.node.output + images.server.output).not.toMatch(/\/proc|[Ff]ailed|cannot/)
    expect(readFileSync(join(images.node.files, 'etc/passwd'), 'utf8')).toMatch(/^netqd:/m)
  })

  it('the machines boot from that image', async () => {
    // The other two boot when they are needed.
    await Promise.all(['ts01', 'ts02', 'ts03', 'switch'].map((name) => on(name).boot()))
    await waitForIdleNetqd('switch')
    await expectHealthy(set.machines)
  }, 300_000)

  it('the first server is in use, with a channel and a credential', async () => {
    await waitUntilFresh('ts01')
    await run('ts01', `netq add channel webhook hook url ${receiver.url} secret '${SECRET}'`)
    await run('ts01', `netq add credential ${CREDENTIAL.name} snmp-v2c community ${CREDENTIAL.community}`)
  })

  it('Enabling HA Mode', async () => {
    await follow('Enabling HA Mode')
    const servers = ['10.0.0.5', '10.0.0.6', '10.0.0.7']
    load = new Load({ kind: 'agent', count: 3, servers, folder: join(folder, 'load') }, set.outside)
    load.start()
    await load.waitForWrites()
    // The next three tests leave the servers alone.
    await load.quiet()
  })

  it('has the rows of the switch, which reaches only ports 6379 and 26379', async () => {
    await waitUntilFresh('switch')
    await expect.poll(() => run('ts01', 'netq switch show interfaces')).toContain(INTERFACE)
  })

  it('a further host without a token reports, and reads nothing until it is accepted', async () => {
    const { name } = FURTHER_HOST
    await on(name).boot()
    await run(name, 'netq config add server 10.0.0.5 10.0.0.6 10.0.0.7 && netq config restart agent')
    await waitUntilFresh(name)
    for (const query of ['show agents', 'switch show interfaces', `${name} show interfaces`])
      expect(await on(name).type('cumulus', `netq ${query}`), query).toEqual({
        status: 3,
        out: '',
        err: expect.stringContaining(`netq accept agent ${name}`),
      })
    await run('ts01', `netq accept agent ${name} yes`)
    await expect.poll(() => run(name, 'netq switch show interfaces; true')).toContain(INTERFACE)
  })

  it('an idle netqd on a node behaves as a running service', async () => {
    const node = on(FURTHER_HOST.name)
    const systemctl = async (...args: string[]) => (await node.system('systemctl', ...args)).out.trim()
    const show = (property: string) => systemctl('show', '--value', `--property=${property}`, 'netqd')
    const query = () => node.system('runuser', '-u', 'nobody', '--', 'netq', 'switch', 'show', 'agents')
    expect(await query()).toMatchObject({
      status: 3,
      err: expect.stringContaining('sudo adduser nobody netq-reader\n'),
    })
    await node.system('adduser', 'nobody', 'netq-reader')
    const shown = { status: 0, out: expect.stringMatching(/^switch +Fresh /m) }
    await until('the switch is shown', async () => /^switch +Fresh /m.test((await query()).out))
    await waitForIdleNetqd()
    const pid = await show('MainPID')
    const ping = await show('WatchdogTimestampMonotonic')
    expect(await systemctl('status', 'netqd')).toMatch(/Active: active \(running\).*Status: "Idle/s)
    await until('it feeds the watchdog', async () => (await show('WatchdogTimestampMonotonic')) !== ping)
    expect(await query()).toMatchObject(shown)
    await waitForIdleNetqd()
    expect((await node.type('cumulus', 'netq __complete swi')).out).toContain('switch\n')
    expect([await show('MainPID'), await show('NRestarts')]).toEqual([pid, '0'])

    await waitForIdleNetqd()
    await systemctl('stop', 'netqd')
    expect(await query()).toMatchObject({ status: 3, err: expect.stringContaining('does not exist') })
    expect([await systemctl('is-active', 'netqd'), await show('Result')]).toEqual(['inactive', 'success'])
    await systemctl('start', 'netqd')
    expect(await query()).toMatchObject(shown)
    expect((await on('ts01').system('journalctl', '--unit=netqd')).out).not.toContain('releasing memory')
  })

  it('Checking HA Mode Status, and Restarting HA Mode Services', async () => {
    await load.resume()
    await follow('Checking HA Mode Status')
    await follow('Restarting HA Mode Services')
    await expectClusterHealthy('ts01', 'ts02', 'ts03')
  })

  it('survives a restart of each service', async () => {
    for (const service of [
      'cts-auth',
      'netqd',
      'netq-history',
      'netq-poller',
      'netq-influxdb',
      'netq-stats-pushd',
      'netq-sentinel',
      'netq-redis',
    ]) {
      expect(await on('ts02').system('systemctl', 'restart', service)).toMatchObject({ status: 0 })
      await expectClusterHealthy('ts01', 'ts02')
    }
  })

  it("survives a kill of the master's Redis", async () => {
    await makeMaster('ts01')
    await on('ts01').system('systemctl', 'kill', '--signal=SIGKILL', 'netq-redis')
    await load.waitForWrites()
    await expectClusterHealthy('ts01', 'ts02', 'ts03')
  })

  it('Changing the Master Telemetry Server', async () => {
    await makeMaster('ts01')
    await follow('Changing the Master Telemetry Server')
    await expectClusterHealthy('ts01', 'ts02', 'ts03')
  })

  it('Replacing a Replica with a New Server', async () => {
    await on('ts04').boot()
    await expect.poll(() => run('ts04', 'netq show agents; true')).toMatch(/^ts04 +Fresh /m)
    await makeMaster('ts01')
    const heading = 'Replacing a Replica with a New Server'
    const steps = page.get(heading)!
    const down = steps.findIndex(({ command }) => command === 'sudo shutdown')
    for (const step of steps.slice(0, down + 1)) await runGuideStep(on(step.on), step)
    // The guide's `shutdown` schedules the power-off for a minute later. Bring it forward.
    expect((await on('ts03').system('cat', '/run/systemd/shutdown/scheduled')).out).toContain('MODE=poweroff')
    await on('ts03').system('shutdown', 'now')
    await on('ts03').waitForPowerOff(90_000)
    for (const step of steps.slice(down + 1)) {
      await runGuideStep(on(step.on), step)
      await expectHealthy(set.machines)
    }
    await expectClusterHealthy('ts01', 'ts02', 'ts04')
  }, 240_000)

  it('Resetting the Database Cluster', async () => {
    const { command } = page.get('Resetting the Database Cluster')![0]!
    // The command asks for confirmation on a terminal.
    const { out, status } = await on('ts01').type('cumulus', `echo y | script -qec '${command}' /dev/null`)
    expect(`${status} ${out}`).toMatch(/^0 /)
    await expectClusterHealthy('ts01', 'ts02', 'ts04')
  })

  it('has sent no secret and no table row in clear text', async () => {
    runInNetwork('ts01', 'bash', '-c', `echo ${PROBE_TEXT} >/dev/udp/${FURTHER_HOST.address}/9`)
    await expect.poll(() => capture.contains(PROBE_TEXT)).toBe(true)
    const traffic = await capture.finish()
    const { prefix } = readSecrets(resolvePaths(on('ts01').root))!
    expect([...listSecrets(), prefix].filter((secret) => containsHalf(traffic, secret))).toEqual([])
    const rowTexts = [INTERFACE, 'adminState', 'netq_push', CREDENTIAL.name, 'REPLCONF', '__sentinel__']
    expect(rowTexts.filter((text) => traffic.includes(text))).toEqual([])
  })

  it('has no secret in a new backup', async () => {
    const [path] = /\S+\.gz/.exec(await run('ts01', 'netq config ts backup'))!
    const backup = gunzipSync(readFileSync(join(on('ts01').root, path)))
    expect(containsHalf(backup, CREDENTIAL.name)).toBe(true)
    expect(listSecrets().filter((secret) => containsHalf(backup, secret))).toEqual([])
  })

  it('survives a reboot of each machine in turn', async () => {
    for (const name of ['ts04', 'ts02', 'ts01']) {
      await on(name).reboot()
      await expectClusterHealthy('ts01', 'ts02', 'ts04')
    }
  }, 240_000)

  it('survives a power loss of all three servers', async () => {
    const machines = ['ts01', 'ts02', 'ts04'].map(on)
    await Promise.all(machines.map((machine) => machine.cutPower()))
    await Promise.all(machines.map((machine) => machine.boot()))
    await expectClusterHealthy('ts01', 'ts02', 'ts04')
  }, 240_000)

  it('shows the switch, has every change once, and logged no error', async () => {
    await load.quiet()
    await until('everything is acknowledged', () => load.complete())
    await expectNothingLost('ts01', 'ts02', 'ts04')
    for (const machine of ['ts01', FURTHER_HOST.name].map(on)) {
      const { out } = await machine.type('cumulus', 'netq switch show agents')
      expect(out).toMatch(/^switch +Fresh /m)
    }
    for (const machine of set.machines.filter((one) => one.on)) {
      expect(`${machine.name}: ${await readLoggedErrors(machine)}`).toBe(`${machine.name}: `)
    }
  })
}

/** Makes a server the master with the operator's commands. */
async function makeMaster(name: string): Promise<void> {
  const rest = ['ts01', 'ts02', 'ts03'].filter((other) => other !== name)
  const addresses = [name, ...rest].map((one) => on(one).address).join(' ')
  const replicas = rest.map((one) => on(one).address)
  const order = `netq config ts add server ${addresses}`
  let output = ''
  const type = async (command: string) => {
    const { out, err } = await on(name).type('cumulus', command)
    output += `${command}\n${out}${err}`
    return out
  }
  const out = await type(order)
  // After a failover the list is unchanged, so change it and change it back.
  if (out.includes('Nothing was changed') && !out.includes(`${on(name).address} is the master`)) {
    const [first = '', ...others] = replicas
    await type(`netq config ts add server ${[first, on(name).address, ...others].join(' ')}`)
    await type(order)
  }
  await until(`${name} is the master`, async () => {
    const table = (await on(name).type('cumulus', 'netq config ts show server')).out
    if (!new RegExp(`^${on(name).address} +master .* ok `, 'm').test(table))
      throw new Error(`${output}${table}`)
    return true
  })
}
