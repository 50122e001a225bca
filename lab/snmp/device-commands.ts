import { expectSuccess } from '../cluster/form.ts'
import type { NetqRunner } from '../fabric/compare.ts'
import { until } from '../util/until.ts'
import { V3_LOGIN } from './snmpd-config.ts'

export const LAB_CREDENTIAL = 'lab'

export interface ShownAlert {
  readonly id: number | string
  readonly state: string
  readonly severity: string
  readonly summary: string
}

/** Waits for the server, which may have only just started. */
export function addLabCredential(netq: NetqRunner): Promise<void> {
  const { user, auth, privacy } = V3_LOGIN
  const login = ['user', user, 'auth', auth.protocol, auth.passphrase]
  const words = [...login, 'privacy', privacy.protocol, privacy.passphrase]
  return until('the credential is added', async () => {
    await expectSuccess(netq('add', 'credential', LAB_CREDENTIAL, 'snmp-v3', ...words))
    return true
  })
}

/** Waits until this many devices are `ok`, and have their routes, which only the slower poll reads. */
export function waitUntilPolled(netq: NetqRunner, count: number, ms?: number): Promise<void> {
  const isPolled = async () => {
    const shown = await expectSuccess(netq('show', 'devices', 'json'))
    const { devices } = JSON.parse(shown) as { devices: { hostname: string; state: string }[] }
    const polled = devices.filter(({ state }) => state === 'ok').map(({ hostname }) => hostname)
    if (polled.length !== count) throw new Error(shown.slice(0, 2000))
    const routes = await expectSuccess(netq('show', 'ip', 'routes', 'json'))
    const { route } = JSON.parse(routes) as { route: { hostname: string }[] }
    return polled.every((name) => route.some(({ hostname }) => hostname === name))
  }
  return until('the devices are polled', isPolled, ms)
}

/** Lists the alerts of the last 15 minutes that have been sent, optionally only those that involve a host. */
export async function listSentAlerts(netq: NetqRunner, hostname?: string): Promise<ShownAlert[]> {
  const out = await expectSuccess(netq(...(hostname ? [hostname] : []), 'show', 'alerts', 'all', 'json'))
  const { alerts = [] } = JSON.parse(out) as { alerts?: ShownAlert[] }
  return alerts.filter(({ state }) => state !== 'pending')
}
