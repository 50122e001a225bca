import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { LabServer } from '../../lab/cluster/server.ts'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import { MachineSet } from '../../lab/machines/machine-set.ts'
import { skip } from '../setup/skip.ts'
import { expectHealthy, expectTable, readGuideSections, runGuideStep } from '../support/ha-guide.ts'
import { Load } from '../support/load.ts'
import { installOn, readLoggedErrors, saveLogsOnFailure } from '../support/machines.ts'
import { until } from '../support/until.ts'

const blocker = findMachineBlocker()
const page = readGuideSections()
let folder = ''
let set: MachineSet
let load: Load

const on = (name: string) => set.getMachine(name === 'netq-ts' ? 'ts01' : name)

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

async function waitForIdleNetqd(): Promise<void> {
  await until('netqd on the switch is idle', async () => {
    const { out } = await on('switch').system('systemctl', 'show', '--property=StatusText', 'netqd')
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
    set = new MachineSet(`nqt-${process.env.NETQ_TEST_RUN}-`, folder, ensureBaseImage())
    set.create()
    await Promise.all(set.machines.map((machine) => machine.boot()))
  }, 300_000)

  afterAll(async () => {
    await load?.stop()
    set?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => set.machines)

  it('the packages install, and every machine runs', async () => {
    await Promise.all(
      set.machines.map((machine) => installOn(machine, machine.name === 'switch' ? 'node' : 'server')),
    )
    // The guide's commands then find netqd idle on the switch. On a server the setting has no effect.
    const dropIn = '/etc/systemd/system/netqd.service.d'
    const script = `mkdir ${dropIn} && printf '[Service]\\nEnvironment=NETQ_IDLE_SECONDS=1\\n' > ${dropIn}/idle.conf &&
      systemctl daemon-reload && systemctl restart netqd`
    for (const name of ['switch', 'ts01'])
      expect(await on(name).system('sh', '-c', script)).toMatchObject({ status: 0 })
    await waitForIdleNetqd()
    await expectHealthy(set.machines)
  }, 300_000)

  it('Enabling HA Mode', async () => {
    await follow('Enabling HA Mode')
    const servers = ['10.0.0.5', '10.0.0.6', '10.0.0.7']
    load = new Load({ kind: 'agent', count: 3, servers, folder: join(folder, 'load') }, set.outside)
    load.start()
    await load.waitForWrites()
  })

  it('an idle netqd on the switch behaves as a running service', async () => {
    const node = on('switch')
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
    for (const machine of ['ts01', 'switch'].map(on)) {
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
