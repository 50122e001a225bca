import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { EXTERNAL_HOST, MachineSet } from '../../lab/machines/machine-set.ts'
import { skip } from '../setup/skip.ts'
import { expectSuccess } from '../support/containers.ts'
import { installOn, packageFile, saveLogsOnFailure } from '../support/machines.ts'
import { SECRET } from '../support/receiver.ts'
import { RemoteReceiver } from '../support/remote-receiver.ts'
import { until } from '../support/until.ts'

const HOSTS = ['ts01', 'ts02', 'ts03', 'ts04', 'leaf01', 'leaf02'].map((name, i) => ({
  name,
  address: `10.0.0.${5 + i}`,
  netAdmin: true,
}))
/** Several polls of the notifier, and more than an alert waits for related faults. */
const QUIET_MS = 15_000

const blocker = findMachineBlocker()
const receiver = new RemoteReceiver()
let folder = ''
let set: MachineSet
/** By address. */
let lines: Record<string, string> = {}

const type = (name: string, command: string) => set.getMachine(name).type('cumulus', command)
const run = (name: string, command: string) => expectSuccess(type(name, command))

function paste(name: string, line: string) {
  writeFileSync(join(set.getMachine(name).root, 'pasted'), line, { mode: 0o644 })
  return type(name, 'bash /pasted')
}

const findNodeLine = (output: string) => /^\(k=.*\)/m.exec(output)![0]
const findJoinLines = (output: string) =>
  Object.fromEntries(
    [...output.matchAll(/^Paste this line on (\S+):\n(.*)$/gm)].map((match) => match.slice(1)),
  )

async function expectRefusal(name: string, line: string, reason: RegExp): Promise<void> {
  const { out, err, status } = await paste(name, line)
  expect([status, out + err]).toEqual([1, expect.stringMatching(reason)])
}

async function waitForFresh(on: string, hosts: readonly string[]): Promise<void> {
  await until(`${hosts.join(', ')} report`, async () => {
    const { out } = await type(on, 'netq show agents')
    if (hosts.every((host) => new RegExp(`^${host} +Fresh `, 'm').test(out))) return true
    throw new Error(out)
  })
}

/** Expects that the receiver has got nothing but this INFO since the last call. */
async function expectOneInfo(message: RegExp): Promise<void> {
  await receiver.waitForEvent('the change is announced', message)
  await delay(QUIET_MS)
  const received = receiver.events.splice(0).map((event) => `${event.severity} ${event.message}`)
  expect(received).toEqual([expect.stringMatching(new RegExp(`^INFO CLUSTER: ${message.source}`))])
}

function runIp(name: string, command: string): void {
  const [enter = '', ...args] = set.enterNetwork(name)
  execFileSync(enter, [...args, 'ip', ...command.split(' ')])
}

if (blocker !== undefined) it('from one server to three', () => skip(blocker))
else defineTests()

function defineTests() {
  beforeAll(async () => {
    execFileSync(process.execPath, [
      'scripts/deb.ts',
      '--downloads',
      '--arch',
      process.arch === 'arm64' ? 'arm64' : 'amd64',
    ])
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    const base = ensureBaseImage({ system: 'debian-12-setup' })
    set = new MachineSet(`nqt-${process.env.NETQ_TEST_RUN}-`, folder, base, HOSTS)
    set.create()
    await Promise.all(set.machines.map((machine) => machine.boot()))
    await installOn(set.getMachine('ts01'), 'server')
    await set.getMachine('ts01').install([packageFile('netq-downloads', undefined, 'all')], 'dpkg')
    await receiver.start(set.outside, EXTERNAL_HOST.address)
    await waitForFresh('ts01', ['ts01'])
  }, 1_200_000)

  afterAll(async () => {
    await receiver.stop()
    set?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => set.machines)

  it('one server monitors a cable, and goes by its address', async () => {
    const output = await run('ts01', `sudo netq setup webhook ${receiver.url} secret '${SECRET}' yes`)
    await Promise.all(['leaf01', 'leaf02'].map((name) => expectSuccess(paste(name, findNodeLine(output)))))
    const pid = set.getMachine('leaf02').root.split('/')[2]
    runIp('leaf01', `link add swp1 type veth peer name swp1 netns ${pid}`)
    for (const name of ['leaf01', 'leaf02']) runIp(name, 'link set swp1 up')
    const isCabled = async () => /leaf01 +swp1 +leaf02/.test(await run('ts01', 'netq show lldp'))
    await until('the cable is known', isCabled, 90_000)
    const { out } = await type('ts01', 'netq status')
    expect(out).toContain('10.0.0.5')
    expect(out).not.toContain('127.0.0.1')
    receiver.events.length = 0
  }, 240_000)

  it('setup ends with a line for each new server, which works nowhere else', async () => {
    const output = await run('ts01', 'sudo netq setup servers 10.0.0.5,10.0.0.6,10.0.0.7 yes')
    lines = findJoinLines(output)
    expect(Object.keys(lines)).toEqual(['10.0.0.6', '10.0.0.7'])
    expect(output.match(/^\(k=/gm)).toHaveLength(2)
    const line = lines['10.0.0.6']!
    await expectRefusal('ts03', line, /is for 10\.0\.0\.6, which is not an address of this machine/)
    const nodeToken = /enrol_\S+/.exec(await run('ts01', 'sudo netq setup node'))![0]
    await expectRefusal('ts02', line.replace(/join_\S+/, nodeToken), /has expired, was used/)
    expect(await run('ts02', 'ls -d /usr/lib/netq /etc/cts /var/tmp/tmp.* 2>/dev/null; true')).toBe('')
  })

  it('a line refuses a server that holds the data of other nodes', async () => {
    const line = lines['10.0.0.6']!.replace(/10\.0\.0\.6\)$/, '10.0.0.5)')
    await expectRefusal('ts01', line, /10\.0\.0\.5 is in use/)
  })

  it('two pasted lines make a cluster in which all agents report, with one INFO', async () => {
    expect(await expectSuccess(paste('ts02', lines['10.0.0.6']!))).toMatch(/ts02 is ready.* 10\.0\.0\.7 /)
    await expectRefusal('ts02', lines['10.0.0.6']!, /has expired, was used/)
    expect(await expectSuccess(paste('ts03', lines['10.0.0.7']!))).toMatch(
      /HA mode is on.*\s+ts03: Fresh\s*$/,
    )
    await waitForFresh('ts02', ['ts01', 'ts02', 'ts03', 'leaf01', 'leaf02'])
    await expectOneInfo(/HA mode is on: 10\.0\.0\.6, 10\.0\.0\.7 have joined/)
    expect(await run('ts03', 'netq config ts check')).toMatch(/^in order/)
    expect(await run('ts01', 'netq show events')).toContain('127.0.0.1 left the cluster')
    expect(await run('ts03', 'sudo journalctl --quiet --no-pager')).not.toMatch(/join_[\w-]{20}/)
  }, 400_000)

  it('a server that has joined installs nodes, and replaces a member with one INFO', async () => {
    const nodeLine = findNodeLine(await run('ts02', 'sudo netq setup node'))
    expect(await expectSuccess(paste('leaf01', nodeLine))).toContain('leaf01: Fresh')
    const output = await run('ts02', 'sudo netq setup join 10.0.0.5 10.0.0.6 10.0.0.8')
    expect(await expectSuccess(paste('ts04', findJoinLines(output)['10.0.0.8']!))).toContain('ts04: Fresh')
    await until('the old host is silenced', async () => /ts03/.test(await run('ts04', 'netq show silences')))
    await expectOneInfo(/10\.0\.0\.8 has replaced 10\.0\.0\.7/)
  }, 400_000)

  it('after the master has lost power, a pulled cable pages once', async () => {
    await set.getMachine('ts01').cutPower()
    await receiver.waitForEvent('the failover is reported', /the master changed from 10\.0\.0\.5/)
    runIp('leaf02', 'link set swp1 down')
    await receiver.waitForEvent('the page arrives', /ALERT.*swp1/)
    await delay(QUIET_MS)
    const messages = receiver.events.map(({ message }) => message)
    expect(messages.filter((message) => message.includes('swp1'))).toHaveLength(1)
    expect(messages.filter((message) => message.includes('ts03'))).toEqual([])
  })

  it('a replica resolves that page while the notifier of the master is stopped', async () => {
    const { out } = await type('ts02', 'netq config ts show server')
    const master = HOSTS.find(({ address }) => address === /^(\S+) +master /m.exec(out)![1])!
    await run(master.name, 'sudo systemctl stop netq-notifier')
    runIp('leaf02', 'link set swp1 up')
    await receiver.waitForEvent('the resolution arrives', /ALERT.*resolved.*swp1/)
    expect(await run('ts02', 'netq show channels')).toMatch(/sent by \S+, because the notifier on the master/)
  })
}
