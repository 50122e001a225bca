import type { NotedResponse } from '../../../../src/protocol/alerts/api-alerts.ts'
import { PAGE_DEADLINE_MS } from '../../../../src/protocol/alerts/timing.ts'
import { expectSuccess } from '../../../cluster/form.ts'
import { until } from '../../../util/until.ts'
import { monotonicMs } from '../../../verify/agent-journal.ts'
import { DELIVERY_DEADLINE_MS, findUnpagedPort } from '../../checkers/delivery.ts'
import { findLastingViolation, isReached } from '../../checkers/is-reached.ts'
import {
  findGapViolation,
  findRouteViolation,
  findStaleTableViolation,
  hasNote,
  LEAK_RECOVERY_MS,
  type MtuChange,
} from '../../checkers/leak.ts'
import { PROMISE_MS } from '../../checkers/tally.ts'
import { LEAF_HOST, type RouteRange } from '../../testbed/switch-source.ts'
import type { Testbed } from '../../testbed/testbed.ts'
import type { ExternalFault } from './external-fault.ts'

/** The defaults would take a leak too large for one machine. Many next hops reach the limit of memory. */
const QUOTAS = [
  { limit: 'rows', amount: '2000', nexthops: 1 },
  { limit: 'mebibytes', amount: '1', nexthops: 32 },
] as const
const ROUTES_BEFORE: RouteRange = { first: 0, count: 100, nexthops: 1 }
/** The node's own routes change during the leak, so those from before it are not right afterward. */
const ROUTES_AFTER: RouteRange = { ...ROUTES_BEFORE, first: 10 }
const FIRST_LEAKED_ROUTE = 1000
const CHANGE_INTERVAL_MS = 1000

export const routeLeak: ExternalFault = {
  kind: 'route leak',
  hold: [10_000, 60_000],
  conflicts: { restore: 'it rolls back the changes of the other tables' },
  async begin({ testbed, checker, isAlone, record, print }, random) {
    const leaf = await testbed.startSwitch(testbed.leaf)
    const { limit, amount, nexthops } = random.pick(QUOTAS)
    const leaked = { first: FIRST_LEAKED_ROUTE, count: random.between(3000, 6000), nexthops }
    const isWithdrawn = random.next() < 2 / 3
    const setLimit = (value: string) =>
      expectSuccess(testbed.runNetq(testbed.members[0]!, 'set', 'limit', limit, value))
    const findWrongRoutes = async () => findRouteViolation(await showRoutes(testbed), leaf.state.routes)
    await setLimit(amount)
    leaf.update({ routes: [ROUTES_BEFORE] })
    await until('the routes are stored', async () => (await findWrongRoutes()) === undefined)
    const leakTime = monotonicMs()
    const start = testbed.receivers!.pager.events.length
    leaf.update({ routes: [ROUTES_BEFORE, leaked] })
    const changes: MtuChange[] = []
    let isTimed = isAlone
    const timer = setInterval(() => {
      leaf.update({ mtu: leaf.state.mtu + 1 })
      changes.push({ mtu: leaf.state.mtu, time: Date.now(), isTimed })
    }, CHANGE_INTERVAL_MS)
    return {
      target: `${leaked.count} routes over the limit ${limit}, until ${isWithdrawn ? 'they are withdrawn' : 'it is raised'}`,
      async checkDuring() {
        isTimed = true
        record(await findShownAsKnown(testbed))
        leaf.update({ routes: [ROUTES_AFTER, leaked] })
        const unpaged = await findUnpagedPort(leaf, [testbed.receivers!.pager])
        record(unpaged && `${unpaged} did not page within ${DELIVERY_DEADLINE_MS / 1000} s`)
        record(await findUnnamedTable(testbed, start))
      },
      async heal() {
        if (isWithdrawn) leaf.update({ routes: [ROUTES_AFTER] })
        else await setLimit('default')
      },
      async checkAfter() {
        const healedTime = monotonicMs()
        const violation = await findLastingViolation(findWrongRoutes, LEAK_RECOVERY_MS)
        record(violation && `${LEAK_RECOVERY_MS / 1000} s after the cause was gone, ${violation}`)
        if (!violation)
          print(`the routes were whole after ${((monotonicMs() - healedTime) / 1000).toFixed(1)} s`)
        clearInterval(timer)
        const findStaleTable = async () =>
          findStaleTableViolation(changes, await checker.readLogOf(LEAF_HOST))
        record(await findLastingViolation(findStaleTable, PROMISE_MS / 2))
        // Another fault can leave a gap of its own, or prune the history.
        if (isAlone) record(await findLastingViolation(() => findWrongGap(testbed, leakTime), PROMISE_MS / 2))
        leaf.update({ routes: [ROUTES_AFTER] })
        await setLimit('default')
      },
    }
  },
}

const showRoutes = (testbed: Testbed) => testbed.query<NotedResponse>(LEAF_HOST, 'show', 'ip', 'routes')

async function findShownAsKnown(testbed: Testbed): Promise<string | undefined> {
  const isUnknown = await isReached(async () => hasNote(await showRoutes(testbed), 'unreadable'), PROMISE_MS)
  return isUnknown ? undefined : 'the routes of a node over its quota are not shown as unknown'
}

/** @param start the number of events that the pager had before the leak */
async function findUnnamedTable({ receivers }: Testbed, start: number): Promise<string | undefined> {
  const isNamed = () =>
    receivers!.pager.events
      .slice(start)
      .some(({ alert, hostname, message }) => alert && hostname === LEAF_HOST && /route/i.test(message))
  return (await isReached(isNamed, PAGE_DEADLINE_MS)) ? undefined : 'no alert names the routes'
}

async function findWrongGap(testbed: Testbed, leakTime: number): Promise<string | undefined> {
  const range = ['between', `${Math.ceil((monotonicMs() - leakTime) / 1000)}s`, 'and', 'now']
  const showChanges = (...table: string[]) =>
    testbed.query<NotedResponse>(LEAF_HOST, 'show', ...table, 'changes', ...range)
  return findGapViolation(await showChanges('ip', 'routes'), await showChanges('interfaces'))
}
