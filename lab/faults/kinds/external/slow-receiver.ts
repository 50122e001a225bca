import { findLastingViolation } from '../../checkers/is-reached.ts'
import { findOvertakingViolation, findStormViolation } from '../../checkers/storm.ts'
import { STORM_HOST } from '../../testbed/switch-source.ts'
import type { ExternalFault } from './external-fault.ts'

/** The time that the receiver needs for the plain events of a storm. No request may last that long. */
const WORK_MS = 30_000
/** Each link may have an alert too, and a request that times out is repeated. */
const SLOW_DEADLINE_MS = 5 * WORK_MS
const CATCH_UP_MS = 60_000

export const slowReceiver: ExternalFault = {
  kind: 'slow receiver in a storm',
  hold: [20_000, 40_000],
  conflicts: { restore: 'it may leave a gap in the plain events' },
  async begin({ testbed, isAlone, record, print }, random) {
    const storm = await testbed.startSwitch(testbed.storm)
    const { pager, tickets } = testbed.receivers!
    const links = random.pick([100, 150, 200])
    const slowness = { perEventMs: WORK_MS / links, perRequestMs: random.pick([0, 0, 1000]) }
    const pagerStart = pager.events.length
    const start = tickets.events.length
    const listReceived = () => tickets.events.slice(start)
    tickets.slowness = slowness
    const { ports, repair } = storm.failPorts(links)
    return {
      target: `${links} links fail; ${slowness.perEventMs} ms per event and ${slowness.perRequestMs} ms per request`,
      async checkDuring() {
        // While no server evaluates alerts, the channels get the events of all agents, which is too much.
        if (!isAlone) return
        const findViolation = () => findStormViolation(listReceived(), ports, false)
        record(await findLastingViolation(findViolation, SLOW_DEADLINE_MS))
        record(findOvertakingViolation(pager.events.slice(pagerStart), listReceived(), STORM_HOST))
        print(`the slow receiver has processed ${listReceived().length} events`)
      },
      heal() {
        tickets.slowness = undefined
        repair()
      },
      async checkAfter() {
        record(await findLastingViolation(() => findStormViolation(listReceived(), ports, true), CATCH_UP_MS))
      },
    }
  },
}
