import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../src/base/platform/log.ts'
import { expectSuccess } from '../cluster/form.ts'
import type { AlertRunner } from './alert-run.ts'
import { formatNotifications, listPages } from './alert-verdict.ts'
import { print } from './measurements.ts'
import { deadSwitch, type NodeScripts, outages, runVtysh } from './outages.ts'

/** One day's planned work. `heal` takes it back, so that the week can run again. */
export interface PlannedWork extends NodeScripts {
  readonly name: string
  /** The node of its maintenance window. Work without one must be quiet by itself. */
  readonly window?: string
  /** The result stays, so the operator accepts it before the window ends. */
  readonly isPermanent?: true
  /** The node of the window is gone for good, so the operator decommissions it before the window ends. */
  readonly isRetirement?: true
  /** The outage that happens meanwhile, in the week with faults. */
  readonly fault: string
}

/** Longer than any alert is pending. */
const OBSERVATION_MS = 18_000

const configureBgp = (line: string) => runVtysh(['router bgp', line])
const runFrr = (verb: string) => `/usr/lib/frr/frrinit.sh ${verb} >/dev/null 2>&1`
const onServerPorts = (script: string) => script.replace('swp*', 'eth[12]')
const rename = (name: string) => `hostname ${name} && lldpcli update`

export const WEEK: readonly PlannedWork[] = [
  {
    name: 'shut an uplink',
    nodes: ['leaf01'],
    begin: 'ip link set swp51 down',
    heal: 'ip link set swp51 up',
    window: 'leaf01',
    fault: 'blackhole',
  },
  { ...deadSwitch, name: 'reboot a leaf', window: 'leaf03', fault: 'filter-output' },
  {
    name: 'drain a spine',
    nodes: ['spine01'],
    begin: configureBgp('bgp graceful-shutdown'),
    heal: configureBgp('no bgp graceful-shutdown'),
    window: 'spine01',
    fault: 'port-disabled',
  },
  {
    name: 'drain and reboot a spine',
    nodes: ['spine01'],
    begin: `${configureBgp('bgp graceful-shutdown')} && sleep 3 && ${deadSwitch.begin} && ${runFrr('stop')}`,
    heal: `${runFrr('start')}; ${deadSwitch.heal}`,
    window: 'spine01',
    fault: 'port-disabled',
  },
  {
    ...outages.find(({ name }) => name === 'vnis-not-advertised')!,
    name: 'stop announcing the VNIs of a leaf, which the other leaves notice',
    window: 'leaf03',
    fault: 'external-address-gone',
  },
  {
    name: 'remove a BGP neighbor',
    nodes: ['leaf01', 'leaf02'],
    begin: configureBgp('no neighbor swp49 interface peer-group FABRIC'),
    heal: configureBgp('neighbor swp49 interface peer-group FABRIC'),
    window: 'leaf02',
    isPermanent: true,
    fault: 'return-route',
  },
  {
    name: 'unplug a port',
    nodes: ['server01'],
    begin: 'ip link set eth2 down',
    heal: 'ip link set eth2 up',
    window: 'server01',
    isPermanent: true,
    fault: 'vni-down',
  },
  {
    name: 'retire a server',
    nodes: ['server02'],
    begin: onServerPorts(deadSwitch.begin),
    heal: `${onServerPorts(deadSwitch.heal)}; ip route replace default via 172.16.20.1`,
    window: 'server02',
    isRetirement: true,
    fault: 'server-port-down',
  },
  {
    name: 'rename a host, stop its last container, and enable an empty port',
    nodes: ['server04'],
    begin: [
      'ip link add apps up type bridge && ip address add 172.17.0.1/16 dev apps',
      'ip link add app0 up master apps type veth peer name app1 && ip link set app1 up',
      'ip link add eth3 up type veth peer name socket3',
      'sleep 3 && ip link del app0',
      rename('web04'),
    ].join(' && '),
    heal: `ip link del apps; ip link del eth3; ${rename('server04')}`,
    fault: 'rule-by-destination',
  },
]

/** Returns true if only the day's fault has paged, once and under its own node, and no alert stays open. */
export async function runDay(runner: AlertRunner, work: PlannedWork, hasFault: boolean): Promise<boolean> {
  const { name, window, isPermanent, isRetirement } = work
  const fault = hasFault ? outages.find((outage) => outage.name === work.fault) : undefined
  const startedAt = performance.now()
  const problems: string[] = []
  const attempt = (step: Promise<unknown>) => step.catch((error) => problems.push(errorMessage(error)))
  const openWindow = async () =>
    window && expectSuccess(runner.netq('silence', window, 'for', '1h', 'comment', name))
  const closeWindow = async () => window && expectSuccess(runner.netq('unsilence', window))
  await openWindow()
  await attempt(runner.apply(work, 'begin'))
  const observed = delay(OBSERVATION_MS)
  if (fault) {
    await delay(OBSERVATION_MS / 3)
    await attempt(runner.apply(fault, 'begin').then(() => runner.waitForPage(fault)))
    await attempt(runner.apply(fault, 'heal'))
  }
  await observed
  if (isPermanent || isRetirement) {
    await attempt(
      isRetirement ? runner.decommission(window!) : runner.acceptAlerts(({ silenced }) => silenced),
    )
    await attempt(runner.waitUntilQuiet())
    await closeWindow()
    await delay(OBSERVATION_MS)
    await openWindow()
  }
  await attempt(runner.apply(work, 'heal'))
  await attempt(runner.awaitRecovery())
  await closeWindow()
  const pages = listPages(runner.takeUnjudged())
  if (pages.length !== Number(hasFault)) problems.push(`${pages.length} pages`)
  const verdict = `${problems.length > 0 ? 'FAIL' : 'ok  '} ${name}${fault ? `, during ${fault.name}` : ''}`
  print([verdict, ...problems, formatNotifications(pages, startedAt)].join('\n').trimEnd())
  return problems.length === 0
}
