import { expectSuccess } from '../../../cluster/form.ts'
import { until } from '../../../util/until.ts'
import { findLastingViolation } from '../../checkers/is-reached.ts'
import { PROMISE_MS } from '../../checkers/tally.ts'
import { isAboutPort, type Receiver } from '../../testbed/receiver.ts'
import { createBackup } from '../operators.ts'
import type { ExternalFault } from './external-fault.ts'

const WAITING_EVENTS = ['the page', 'the page', 'the resolution', 'both'] as const

export const restoreWhilePageWaits: ExternalFault = {
  kind: 'restore while a page waits',
  hold: [5000, 30_000],
  restores: true,
  conflicts: { restore: 'its newer backup would take the place of this one' },
  async begin({ testbed, record }, random) {
    const leaf = await testbed.startSwitch(testbed.leaf)
    const { pager, others } = testbed.receivers!
    const server = testbed.getServer(random.pick(testbed.members))
    const receiver = random.pick(others)
    const waiting = random.pick(WAITING_EVENTS)
    const refusal = { status: random.pick([400, 403, 503]) }
    const { file, outcome } = await createBackup(testbed, server)
    if (file === undefined) throw new Error(`no backup on ${server.name}: ${outcome}`)
    const { ports, repair } = leaf.failPorts()
    const findLastEvent = ({ events }: Receiver) => events.findLast((event) => isAboutPort(event, ports[0]!))
    if (waiting !== 'the resolution') receiver.refusal = refusal
    const informed = waiting === 'the resolution' ? receiver : pager
    await until('the port pages', () => findLastEvent(informed) !== undefined)
    receiver.refusal = refusal
    const isRepaired = waiting !== 'the page'
    if (isRepaired) repair()
    await until('the pager has the news', () => findLastEvent(pager)?.recovers === isRepaired)
    return {
      target: `${receiver.name} refuses ${waiting} with ${refusal.status}; backup on ${server.name}`,
      async checkDuring() {
        await expectSuccess(testbed.netq(server.name, 'config', 'ts', 'restore', file, 'yes').done)
      },
      heal() {
        receiver.refusal = undefined
      },
      async checkAfter() {
        const violation = `${receiver.name} did not get ${waiting} of ${ports[0]} after the restore`
        const findViolation = () => (findLastEvent(receiver)?.recovers === isRepaired ? undefined : violation)
        record(await findLastingViolation(findViolation, 2 * PROMISE_MS))
        repair()
      },
    }
  },
}
