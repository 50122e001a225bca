import { setTimeout as delay } from 'node:timers/promises'
import { until } from '../util/until.ts'
import type { RunningAgents } from './agents.ts'
import type { FakeStar } from './network.ts'
import type { ReleaseServer } from './release.ts'

/** The ID of each kind of alert. */
type AlertIds = Partial<
  Record<'resolved' | 'open' | 'acknowledged' | 'accepted' | 'silenced' | 'unverified', string>
>

export interface Timeline {
  /** ISO times at which the network was steady. */
  readonly times: { readonly healthy: string; readonly cut: string; readonly faulty: string }
  readonly alertIds: AlertIds
}

const ALERT_TIMEOUT_MS = 60_000
/** A related fault that begins within 30 s of an alert joins it. */
const GROUPING_MS = 32_000

/** Causes one fault on each leaf in turn, and handles its alert as an operator would. */
export async function causeFaults(
  server: ReleaseServer,
  network: FakeStar,
  agents: RunningAgents,
): Promise<Timeline> {
  const waitForAlert = async (state: string, text: string): Promise<string> => {
    agents.collect()
    let id: string | undefined
    const find = async (): Promise<boolean> => {
      const { alerts } = await server.readJson<{ alerts: { id: string; summary: string }[] }>(
        `show alerts ${state}`,
      )
      id = alerts.find(({ summary }) => summary.includes(text))?.id
      if (id === undefined) throw new Error(alerts.map(({ summary }) => summary).join('; '))
      return true
    }
    await until(`an alert about ${text} is ${state}`, find, ALERT_TIMEOUT_MS)
    return id!
  }
  const lowerMtu = async (host: string): Promise<string> => {
    network.update(host, 'link', { interface: 'swp51' }, { mtu: 9000 })
    return waitForAlert('firing', host)
  }
  const alertIds: AlertIds = {}
  const healthy = await markTime()
  await server.run('add snapshot healthy')

  network.setUplink(5, 'down')
  await waitForAlert('firing', 'leaf05')
  const cut = await markTime()
  network.setUplink(5, 'up')
  alertIds.resolved = await waitForAlert('resolved', 'leaf05')

  network.setUplink(1, 'down')
  alertIds.open = await waitForAlert('firing', 'leaf01')
  alertIds.acknowledged = await lowerMtu('leaf02')
  await server.run(`ack alert ${alertIds.acknowledged} comment ticket 4711`)
  alertIds.silenced = await lowerMtu('leaf04')
  alertIds.accepted = await lowerMtu('leaf03')
  await server.run(`accept alert ${alertIds.accepted} comment intended`)
  await delay(GROUPING_MS)
  network.divert(6, 5)
  alertIds.unverified = await waitForAlert('firing', 'cannot verify')
  return { times: { healthy, cut, faulty: await markTime() }, alertIds }
}

/** Returns a whole second that is clear of the changes before and after the call. */
async function markTime(): Promise<string> {
  await delay(3000)
  const time = new Date(Math.floor(Date.now() / 1000) * 1000).toISOString().replace('.000', '')
  await delay(2000)
  return time
}
