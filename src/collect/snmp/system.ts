/** The system group of SNMPv2-MIB. */

import { ENTERPRISES, MIB_2, type Scalars, SYS_UP_TIME } from './mib-reader.ts'
import { toInteger, toText, toUnsigned } from './values.ts'

export const SYSTEM_SCALARS = {
  upTime: SYS_UP_TIME,
  description: `${MIB_2}.1.1.0`,
  objectId: `${MIB_2}.1.2.0`,
  name: `${MIB_2}.1.5.0`,
  services: `${MIB_2}.1.7.0`,
  hostUpTime: `${MIB_2}.25.1.1.0`,
  engineSeconds: '1.3.6.1.6.3.10.2.1.3.0',
} as const

/** IANA's enterprise numbers of the vendors whose agents need special treatment. */
export const VENDORS = { cisco: 9, juniper: 2636, nokia: 6527, arista: 30065 } as const

export interface SystemInfo {
  readonly name: string | undefined
  readonly description: string | undefined
  readonly objectId: string | undefined
  /** The enterprise number in sysObjectID. */
  readonly vendor: number | undefined
  /** sysUpTime, which falls when the agent restarts. */
  readonly agentTicks: number | undefined
  readonly uptimeMs: number | undefined
  /** True if the device reports that it serves applications and does not bridge. */
  readonly isHost: boolean
}

const TICK_MS = 10
/** TimeTicks wrap after 497 days. */
const TICKS_WRAP = 2 ** 32
const DATALINK_SERVICE = 0x02
const APPLICATION_SERVICE = 0x40

export function parseSystem(scalars: Scalars<typeof SYSTEM_SCALARS>): SystemInfo {
  const { objectId } = scalars
  const isEnterprise = typeof objectId === 'string' && objectId.startsWith(`${ENTERPRISES}.`)
  const description = toText(scalars.description) || undefined
  const agentTicks = toUnsigned(scalars.upTime)
  // snmpd's sysUpTime is that of the daemon.
  const hostTicks = description?.includes('Linux') ? toUnsigned(scalars.hostUpTime) : undefined
  const ticks = hostTicks ?? agentTicks
  const engineTicks = ((toInteger(scalars.engineSeconds) ?? 0) * 1000) / TICK_MS
  const services = toInteger(scalars.services) ?? 0
  return {
    name: toText(scalars.name, 100) || undefined,
    description,
    objectId: typeof objectId === 'string' ? objectId : undefined,
    vendor: isEnterprise ? Number.parseInt(objectId.slice(ENTERPRISES.length + 1), 10) : undefined,
    agentTicks,
    uptimeMs: ticks === undefined ? undefined : restoreWraps(ticks, engineTicks) * TICK_MS,
    isHost: (services & (DATALINK_SERVICE | APPLICATION_SERVICE)) === APPLICATION_SERVICE,
  }
}

/** Uses snmpEngineTime only if it is whole wraps ahead, because some agents send the time of day in it. */
function restoreWraps(ticks: number, engineTicks: number): number {
  const restored = ticks + Math.max(0, Math.round((engineTicks - ticks) / TICKS_WRAP)) * TICKS_WRAP
  return Math.abs(restored - engineTicks) < TICKS_WRAP / 1000 ? restored : ticks
}
