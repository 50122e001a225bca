import { setTimeout as delay } from 'node:timers/promises'
import { until } from '../../../util/until.ts'
import { monotonicMs } from '../../../verify/agent-journal.ts'
import { findUnpagedPort, isPagedWithin } from '../../checkers/delivery.ts'
import { findLastingViolation } from '../../checkers/is-reached.ts'
import {
  ANNOUNCED_AFTER_MS,
  CHECK_FAILS_AFTER_MS,
  findAnnouncementViolation,
  findRetryViolation,
} from '../../checkers/refusals.ts'
import { PROMISE_MS } from '../../checkers/tally.ts'
import { isAboutPort, type Receiver, type Refusal } from '../../testbed/receiver.ts'
import type { Testbed } from '../../testbed/testbed.ts'
import type { ExternalFault } from './external-fault.ts'

const REFUSALS: readonly Refusal[] = [
  { status: 400 },
  { status: 400 },
  { status: 403 },
  { status: 422 },
  { status: 500 },
  { status: 429, retryAfterS: 5 },
  { status: 503, retryAfterS: 30 },
]
/** With these, a receiver may object to one message only. */
const INVALID_MESSAGE_STATUSES = [400, 422]

export const refusingReceiver: ExternalFault = {
  kind: 'receiver refuses every server',
  hold: [25_000, 50_000],
  async begin({ testbed, record }, random) {
    const leaf = await testbed.startSwitch(testbed.leaf)
    const { pager, others } = testbed.receivers!
    const receivers = random.next() < 2 / 3 ? [random.pick(others)] : others
    const response = random.pick(REFUSALS)
    const isSelective = random.next() < 0.33 && INVALID_MESSAGE_STATUSES.includes(response.status)
    const isLong = random.next() < 0.5
    const start = pager.events.length
    const failure = leaf.failPorts()
    const port = failure.ports[0]!
    const refusal = { ...response, ...(isSelective && { port }) }
    for (const receiver of receivers) receiver.refusal = refusal
    const checkAnnouncements = async (recovers: boolean, ms: number) => {
      for (const { name } of receivers) {
        const findViolation = () => findAnnouncementViolation(pager.events.slice(start), name, recovers)
        record(await findLastingViolation(findViolation, ms))
      }
    }
    await until('the page is refused', () => receivers.every((one) => listAttempts(one, port).length > 0))
    const details = [
      `status ${response.status}`,
      ...(response.retryAfterS === undefined ? [] : [`Retry-After ${response.retryAfterS}`]),
      ...(isSelective ? ['for one alert'] : []),
      ...(isLong ? ['for over a minute'] : []),
    ]
    return {
      target: `${receivers.map(({ name }) => name).join(' and ')}: ${details.join(', ')}`,
      async checkDuring() {
        const since = monotonicMs()
        await delay(CHECK_FAILS_AFTER_MS)
        record(await findLastingViolation(() => findUnreported(testbed, receivers), PROMISE_MS / 2))
        if (isSelective) {
          const heldUp = await findUnpagedPort(leaf, receivers)
          record(heldUp && `the refused page holds up that of ${heldUp}`)
        }
        if (isLong) await checkAnnouncements(false, since + ANNOUNCED_AFTER_MS + PROMISE_MS - monotonicMs())
        for (const receiver of receivers) {
          // The time before `since` belongs to the overlapping fault.
          const attempts = listAttempts(receiver, port).filter(({ time }) => time >= since)
          record(findRetryViolation(attempts, refusal, since, monotonicMs()))
        }
      },
      heal() {
        for (const receiver of receivers) receiver.refusal = undefined
      },
      async checkAfter() {
        if (isLong) await checkAnnouncements(true, 2 * PROMISE_MS)
        await isPagedWithin(receivers, port, 2 * PROMISE_MS)
        failure.repair()
      },
    }
  },
}

const listAttempts = ({ refusedRequests }: Receiver, port: string) =>
  refusedRequests.filter(({ events }) => events.some((event) => isAboutPort(event, port)))

async function findUnreported(testbed: Testbed, receivers: readonly Receiver[]): Promise<string | undefined> {
  for (const address of testbed.members) {
    const { out, status } = await testbed.runNetq(address, 'check', 'cluster')
    if (status !== 1 || !receivers.every(({ name }) => out.includes(name)))
      return `check cluster on ${address} does not fail for the refused page: ${out.replaceAll(/\s+/g, ' ')}`
  }
  return undefined
}
