import type { LabServer } from '../lab/cluster/server.ts'
import { ALERT_KEY_PREFIX, type AlertingStatus, type StoredAlert } from '../src/protocol/alerts/alert.ts'
import { PROTOCOL_VERSION } from '../src/protocol/core/version.ts'
import { checkNames } from '../src/protocol/query/check-specs.ts'
import { formatClusterField } from '../src/store/client/keys.ts'
import { Clos } from './clos.ts'
import { connectToStore } from './clusters.ts'
import { seedStore } from './seed-store.ts'

export const ALERT_COUNT = 200
const SEEDED_TABLES = ['link', 'lldp', 'bgp']
const STATUS_INTERVAL_MS = 5000
const DAY_MS = 86_400_000

/**
 * Fills a server's store with the links and sessions of 1,000 nodes, and with alerts. It then reports a
 * current evaluation, as a fake of the notifier.
 * @returns a function that stops the reports
 */
export async function seedOverviewNetwork(server: LabServer): Promise<() => void> {
  const clos = new Clos()
  await seedStore(server, clos.generateTables(SEEDED_TABLES))
  const { redis, keys } = await connectToStore(server)
  const pickTime = (rangeMs: number) => Date.now() - Math.floor(Math.random() * rangeMs)
  const pipeline = redis.pipeline()
  // Equal times would compress far better than those of real agents.
  for (const host of await redis.smembers(keys.hosts)) {
    const info = {
      version: '0.2.0',
      protocol: PROTOCOL_VERSION,
      ntpSync: true,
      systemStart: pickTime(300 * DAY_MS),
      agentStart: pickTime(30 * DAY_MS),
    }
    const times = { seen: pickTime(15_000), initialized: pickTime(DAY_MS), skew: pickTime(20) % 20 }
    pipeline.hset(keys.agent(host), { ...times, info: JSON.stringify(info) })
  }
  for (const [i, { name }] of clos.leaves.slice(0, ALERT_COUNT).entries()) {
    const alert = buildAlert(String(i + 1), name, pickTime(DAY_MS))
    pipeline.hset(keys.observed, formatClusterField(ALERT_KEY_PREFIX + alert.id), JSON.stringify(alert))
  }
  await pipeline.exec()
  const reportStatus = () => {
    const counts = { time: Date.now(), verdict: 'passed', judged: 9000, failed: 0, unknown: 0 } as const
    const checks = checkNames.map((check) => ({ check, ...counts }))
    const status: AlertingStatus = { time: Date.now(), checks, problems: [] }
    return redis.hset(keys.alerting, 'status', JSON.stringify(status))
  }
  await reportStatus()
  const timer = setInterval(reportStatus, STATUS_INTERVAL_MS)
  return () => {
    clearInterval(timer)
    redis.disconnect()
  }
}

function buildAlert(id: string, hostname: string, since: number): StoredAlert {
  const conditions = [51, 52, 53, 54].map((port) => ({
    ...({ key: `mtu ${hostname} ${port}`, source: 'check', name: 'mtu', scope: 'link' } as const),
    ...({ severity: 'ERROR', hostname, interface: `swp${port}`, since: since + port } as const),
    message: `${hostname} swp${port}: MTU 1400 is too small for VXLAN: packets of 1500 bytes need 1550`,
  }))
  return {
    id,
    state: 'firing',
    severity: 'ERROR',
    hostname,
    since,
    firedAt: since + 10_000,
    conditions,
    summary: `${conditions[0]!.message} (4 links)`,
    cause: { hostname, text: 'link swp51: mtu: 9216 -> 1400', time: since },
  }
}
