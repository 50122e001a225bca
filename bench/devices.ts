import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { expectSuccess } from '../lab/cluster/form.ts'
import { findNetworkBlocker } from '../lab/cluster/netns.ts'
import { readPid, readUsage, startCpuMeter } from '../lab/cluster/process-usage.ts'
import { TAKEOVER_TARGET_MS } from '../lab/faults/checkers/devices.ts'
import { losePoller, pollerLosses } from '../lab/faults/kinds/pollers.ts'
import { Testbed } from '../lab/faults/testbed/testbed.ts'
import { addLabCredential, LAB_CREDENTIAL, listSentAlerts } from '../lab/snmp/device-commands.ts'
import { DeviceSite, type SiteDevice } from '../lab/snmp/device-site.ts'
import { addDevices, type LabDevice } from '../lab/snmp/lab-device.ts'
import { until } from '../lab/util/until.ts'
import { POLL_INTERVALS_MS } from '../src/protocol/poller/poll-status.ts'
import { connectToStore, withTempDirectory } from './clusters.ts'
import type { Bench, BenchOptions, BenchReport } from './report.ts'

const PREFIX = `nqb-${process.pid}-`
const TAKEOVER_DEVICES = 12
const TARGET_DEVICES = 500
const PORTS = 55
/** snmpd needs twice the poller's CPU time, so two cores cannot serve the target's number. */
const LOAD_DEVICES = 50
/** Each serves its share of the devices, at as many addresses. */
const LOAD_SNMPDS = 10

interface AlertCase extends SiteDevice {
  readonly name: string
  readonly targetS: number
  /** What follows the device's name in the alert. */
  readonly summary: string
  setHealthy(device: LabDevice, site: DeviceSite, isHealthy: boolean): void
}

const LINK_DOWN: AlertCase = {
  name: 'link down until its alert',
  targetS: 25,
  summary: 'swp1 is down',
  setHealthy: (device, _, isHealthy) => device.setCarrier(isHealthy),
}
const ALERT_CASES: readonly AlertCase[] = [
  LINK_DOWN,
  { ...LINK_DOWN, name: 'the same with a trap', targetS: 10, sendsTraps: true },
  {
    name: 'silent device until its alert',
    targetS: 45,
    summary: 'is unreachable',
    setHealthy: ({ address }, { network }, isHealthy) =>
      network[isHealthy ? 'reconnect' : 'silence'](address),
  },
]

const parts: Record<string, Bench['run']> = {
  takeover: measureTakeover,
  alerts: measureAlerts,
  cpu: measureCpu,
}

export const devices: Bench = {
  usage: `  devices [part...] [trials] [--agents N] [--minutes N]   polled devices, with real snmpd (needs root):
      takeover   until the devices of a server that loses power are polled again, 3 trials per role
      alerts     until the alert for a lost link or a silent device, 5 trials each
      cpu        the CPU of one poller for N devices of ${PORTS} ports (default: ${LOAD_DEVICES}, for 1 minute)`,
  async run(options, report) {
    const blocker = findNetworkBlocker()
    if (blocker) throw new Error(`${blocker}; nothing was measured`)
    for (const part of options.parts.length > 0 ? options.parts : Object.keys(parts)) {
      if (!Object.hasOwn(parts, part))
        throw new Error(`unknown part ${part}: ${Object.keys(parts).join(', ')}`)
      await parts[part]!(options, report)
    }
  },
}

function measureTakeover({ trials = 3 }: BenchOptions, report: BenchReport): Promise<void> {
  return withTempDirectory(async (folder) => {
    const agents = { kind: 'agent', count: 0, changesPerSecond: 0 } as const
    const programs = import.meta.dirname
    const testbed = new Testbed({ folder, prefix: PREFIX, programs, agents, devices: TAKEOVER_DEVICES })
    const names = { master: 'polled again, master lost', replica: 'polled again, replica lost' }
    try {
      await testbed.start()
      for (let n = 0; n < 2 * trials; n++) {
        const { master } = await testbed.waitForConvergence(60_000)
        const role = n % 2 === 0 ? 'master' : 'replica'
        const server = testbed.memberServers.find(
          ({ address }) => (address === master) === (role === 'master'),
        )!
        const loss = pollerLosses['power loss of a server with devices']
        const { takeoverMs, heal } = await losePoller(testbed, server, loss)
        report.add(names[role], 's', takeoverMs / 1000)
        await heal()
      }
      await testbed.waitForConvergence(60_000)
      for (const violation of await testbed.deviceChecker!.findViolations()) report.fail(violation)
    } finally {
      await testbed.end()
    }
    for (const name of Object.values(names))
      report.target(`${name}, maximum`, report.quantile(name, 1), TAKEOVER_TARGET_MS / 1000, 's')
  })
}

/**
 * Each trial has its own device, and starts at a random point of the polling cycle. The trials of one case
 * run in turn, because devices that fail together share an alert.
 */
async function measureAlerts({ trials = 5 }: BenchOptions, report: BenchReport): Promise<void> {
  const plan = ALERT_CASES.flatMap((one) => Array.from({ length: trials }, () => one))
  await withSite(plan, async (site) => {
    await site.start('netq-history', 'netq-notifier')
    await addDevices(site.netq, site.devices)
    const runTrials = async (alertCase: AlertCase) => {
      for (const device of site.devices.filter((_, i) => plan[i] === alertCase)) {
        const waitFor = (state: string) =>
          until(`the alert of ${device.name} is ${state}`, async () => {
            const alerts = await listSentAlerts(site.netq, device.name)
            return alerts.some(
              (one) => one.state === state && one.summary === `${device.name} ${alertCase.summary}`,
            )
          })
        await delay(Math.random() * POLL_INTERVALS_MS.state)
        const startedAt = performance.now()
        alertCase.setHealthy(device, site, false)
        await waitFor('firing')
        report.add(alertCase.name, 's', (performance.now() - startedAt) / 1000)
        alertCase.setHealthy(device, site, true)
        await waitFor('resolved')
      }
    }
    // The first interval of a device is shorter.
    await delay(POLL_INTERVALS_MS.state)
    await Promise.all(ALERT_CASES.map(runTrials))
    const { length } = await listSentAlerts(site.netq)
    if (length !== plan.length) report.fail(`${plan.length} faults gave ${length} alerts`)
  })
  for (const { name, targetS } of ALERT_CASES)
    report.target(`${name}, maximum`, report.quantile(name, 1), targetS, 's')
}

async function measureCpu({ agents: count = LOAD_DEVICES, minutes = 1 }: BenchOptions, report: BenchReport) {
  const hosts = Array.from({ length: LOAD_SNMPDS }, () => ({ ports: PORTS }))
  await withSite(hosts, async (site) => {
    await site.start()
    const names = await addAliases(site, count)
    // By then every device has had its first full sync.
    await delay(40_000)
    const pid = readPid(site.server, 'netq-poller')
    const before = await readBatchNumbers(site, names)
    const stopMeter = startCpuMeter(new Map([['poller', pid]]))
    await delay(minutes * 60_000)
    const cores = stopMeter().get('poller')!
    const after = await readBatchNumbers(site, names)
    // A poller that falls behind would look cheap. Each poll of the state sends one batch, with the counters.
    const polls = after.reduce((sum, seq, i) => sum + seq - before[i]!, 0)
    const planned = (count * minutes * 60_000) / POLL_INTERVALS_MS.state
    report.note(`${polls} batches for ${planned} planned polls`)
    if (polls < 0.95 * planned) report.fail('the poller or snmpd did not keep up')
    report.add(`CPU of the poller for ${count} devices`, 'cores', cores)
    report.add('its peak memory', 'MB', readUsage(pid).peakResidentBytes / 2 ** 20)
    report.target(`CPU for ${TARGET_DEVICES} devices`, (cores * TARGET_DEVICES) / count, 1, 'cores')
    const coverage = await site.netq('check', 'coverage')
    if (coverage.status !== 0) report.fail(`check coverage:\n${coverage.out.slice(0, 3000)}`)
  })
}

/** Gives each snmpd a network of addresses, and adds this many of them as devices. Returns their names. */
async function addAliases({ devices, network, server, netq }: DeviceSite, count: number): Promise<string[]> {
  const runIp = (host: string, command: string) => {
    const [program = '', ...argv] = network.inside(host)
    execFileSync(program, [...argv, 'ip', ...command.split(' ')])
  }
  for (const [i, { address }] of devices.entries()) {
    runIp(address, `route add local 10.98.${i}.0/24 dev lo`)
    runIp(server.address, `route add 10.98.${i}.0/24 via ${address}`)
  }
  const names = Array.from({ length: count }, (_, i) => `device${i}`)
  const lines = names.map(
    (name, i) => `10.98.${i % devices.length}.${1 + Math.floor(i / devices.length)},${name}`,
  )
  const file = join(server.paths.root, 'devices.csv')
  writeFileSync(file, ['address,name', ...lines, ''].join('\n'))
  await addLabCredential(netq)
  await expectSuccess(netq('add', 'devices', 'file', file, 'credential', LAB_CREDENTIAL))
  return names
}

async function readBatchNumbers({ server }: DeviceSite, names: readonly string[]): Promise<number[]> {
  const { redis, keys } = await connectToStore(server)
  try {
    return (await Promise.all(names.map((name) => redis.hget(keys.agent(name), 'mark')))).map(Number)
  } finally {
    redis.disconnect()
  }
}

async function withSite(
  devices: readonly SiteDevice[],
  run: (site: DeviceSite) => Promise<void>,
): Promise<void> {
  const site = new DeviceSite(PREFIX, devices)
  await run(site).finally(() => site.remove())
}
