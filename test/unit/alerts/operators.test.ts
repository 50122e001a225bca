/**
 * Plays random faults, repairs, acknowledgments, silences, acceptances and failovers over hours, and judges
 * only what an operator sees: the pages and the list of alerts. `invariants.test.ts` has faults that overlap.
 */
import { beforeAll, expect, test, vi } from 'vitest'
import { Random } from '../../../lab/faults/random.ts'
import { FakeFabric } from '../../support/notifier/fake-fabric.ts'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { countRuns, sample } from '../../support/thorough.ts'

const SEEDS = sample(
  'sequences of faults and commands',
  Array.from({ length: 300 }, (_, i) => i),
  countRuns(4),
)
/** With the logic of 0.5.0, these find a suppression that hides a later loss, and a muted hourly outage. */
const REGRESSION_SEEDS = [157, 172]
const ACTIONS_PER_SEQUENCE = 20
/** After this time, netq must have acted on a change. */
const SETTLE_S = 30
const PAUSES_S = [0, 0, 0, 60, 240, 510, 660]
const STABLE_MS = 600_000
const MARGIN_MS = 60_000
const SUPPRESSION_MS = 900_000

/** None of them explains another. A silence on one of `nodes` covers it, and its `suppression` matches it. */
const FAULTS = [
  {
    text: 'cut leaf01 spine01',
    nodes: ['leaf01', 'spine01'],
    shownAs: /leaf01 swp51|spine01 swp1\b/,
    page: /^ERROR (leaf01 swp51 to spine01 swp1|spine01 swp1 to leaf01 swp51) is down/,
  },
  {
    text: 'blackhole leaf03 leaf04',
    nodes: ['leaf03'],
    shownAs: /leaf03 matched the blackhole route/,
    page: /^CRITICAL leaf03 drops 10.0.0.6\/32/,
    suppression: { check: 'reachability', hostname: 'leaf03' },
  },
  {
    text: 'blackhole leaf04 leaf02',
    nodes: ['leaf04'],
    shownAs: /leaf04 matched the blackhole route/,
    page: /^CRITICAL leaf04 drops 10.0.0.4\/32/,
    suppression: { check: 'reachability', hostname: 'leaf04' },
  },
]

// The time limits of the checks must not expire in a starved process.
beforeAll(() => void vi.useFakeTimers({ toFake: ['performance'] }))

function toNetwork(faults) {
  const words = faults.map(({ text }) => text.split(' '))
  return new FakeFabric(words.map(([kind, node, other]) => ({ kind, node, other }))).toNetwork()
}

class Trial {
  history = []
  /** By fault, its present failure. `isDue` is set until that has paged. */
  failures = new Map()
  repairedAt = new Map()
  silenced = new Set()
  acknowledgedIds = new Set()
  /** Each covers one failure, or else every failure of its fault until a time. */
  acceptances = []
  pagedIds = new Set()

  constructor(seed, cluster) {
    this.random = new Random(seed)
    this.cluster = cluster
  }

  get now() {
    return this.cluster.server.store.now
  }

  get alerts() {
    return [...this.cluster.server.alertStore.saved.state.alerts.values()]
  }

  async act() {
    const { random } = this
    // Most of what can go wrong takes several steps with one fault.
    const fault = this.lastFault && random.next() < 0.6 ? this.lastFault : random.pick(FAULTS)
    this.lastFault = fault
    const alert = this.findAlert(fault)
    const roll = random.next()
    if (roll < 0.1) await this.failOver()
    else if (roll < 0.2) this.toggleSilence(random.pick(fault.nodes))
    else if (roll < 0.3 && alert) this.acknowledge(alert)
    else if (roll < 0.4 && alert) await this.acceptAlert(fault, alert)
    else if (roll < 0.6 && alert && fault.suppression)
      await this.suppress(fault, random.pick([undefined, undefined, SUPPRESSION_MS]))
    else if (roll < 0.65 && this.acceptances.length > 0) await this.undo(random.pick(this.acceptances))
    else if (roll > 0.92) return this.flap(fault, random.pick([60, 510]), random.pick([60, 3030]))
    else await this.toggleFault(fault)
    await this.wait(random.pick(PAUSES_S))
  }

  async flap(fault, downS, upS) {
    for (let i = 0; i < 8; i++) {
      await this.toggleFault(fault)
      await this.wait(this.failures.has(fault) ? downS : upS)
    }
  }

  toggleFault(fault) {
    const { now } = this
    const isRepair = this.failures.delete(fault)
    this.history.push(isRepair ? `repair ${fault.text}` : fault.text)
    const isReturn = now - (this.repairedAt.get(fault) ?? -Infinity) < STABLE_MS + MARGIN_MS
    if (isRepair) this.repairedAt.set(fault, now)
    else this.failures.set(fault, { since: now, isReturn, isDue: true })
    return this.cluster.change(toNetwork([...this.failures.keys()]), 0)
  }

  failOver() {
    this.history.push('failover')
    return this.cluster.failOver()
  }

  toggleSilence(node) {
    if (!this.silenced.delete(node)) this.silenced.add(node)
    this.history.push(`silenced: [${[...this.silenced]}]`)
    this.cluster.silence(...this.silenced)
  }

  acknowledge({ id }) {
    this.history.push(`ack ${id}`)
    this.acknowledgedIds.add(id)
    this.cluster.acknowledge(id)
  }

  acceptAlert(fault, { id }) {
    this.history.push(`accept ${id}`)
    this.acceptances.push({ name: `alert-${id}`, failure: this.failures.get(fault) })
    return this.cluster.accept(id)
  }

  suppress(fault, forMs) {
    const name = `known-${this.history.length}`
    this.history.push(`suppress ${fault.text} as ${name}${forMs ? ` for ${forMs / 1000} s` : ''}`)
    const covers = forMs ? { fault, until: this.now + forMs } : { failure: this.failures.get(fault) }
    this.acceptances.push({ name, ...covers })
    return this.cluster.suppress(name, fault.suppression, forMs)
  }

  undo({ name }) {
    this.history.push(`unaccept ${name}`)
    this.acceptances = this.acceptances.filter((one) => one.name !== name)
    return this.cluster.unaccept(name)
  }

  isAccepted(fault, at = this.now) {
    const failure = this.failures.get(fault)
    return this.acceptances.some((one) =>
      one.until ? one.fault === fault && at < one.until : one.failure === failure,
    )
  }

  isSilenced(fault) {
    return fault.nodes.some((node) => this.silenced.has(node))
  }

  /** Returns the firing alert that shows the present failure. */
  findAlert(fault) {
    if (!this.failures.has(fault)) return undefined
    const shows = ({ message, clearedAt }) => clearedAt === undefined && fault.shownAs.test(message)
    return this.alerts.find(({ state, conditions }) => state === 'firing' && conditions.some(shows))
  }

  async wait(seconds) {
    this.history.push(`${SETTLE_S + seconds} s`)
    for (let passed = 0; passed <= seconds; passed += SETTLE_S) {
      // A failure pages anew when its acceptance ends.
      for (const [fault, failure] of this.failures) if (this.isAccepted(fault)) failure.isDue = true
      await this.cluster.server.wait(1000 * SETTLE_S)
      this.verifyPages()
      this.verifyFailures()
    }
  }

  /** One failure sends one page, which names it. What is silenced, accepted or taken sends none. */
  verifyPages() {
    for (const { alert } of this.cluster.pages.splice(0)) {
      const page = `${alert.severity} ${alert.summary}`
      const fault = FAULTS.find((one) => one.page.test(page))
      const failure = this.failures.get(fault)
      if (!failure) this.fail(`a page names no present fault: ${page}`)
      if (this.isSilenced(fault) || this.isAccepted(fault)) this.fail(`announced work pages: ${page}`)
      if (!failure.isDue) this.fail(`one failure pages twice: ${page}`)
      if (this.acknowledgedIds.has(alert.id) && !failure.isReturn) this.fail(`a taken alert pages: ${page}`)
      failure.isDue = false
      this.pagedIds.add(alert.id)
    }
    for (const { alert } of this.cluster.resolutions.splice(0))
      if (!this.pagedIds.delete(alert.id)) this.fail(`alert ${alert.id} sends a resolution without a page`)
  }

  /** Every failure is accepted, or is in an alert that has paged for it, is silenced or is taken. */
  verifyFailures() {
    const { now } = this
    for (const [fault, { since, isReturn, isDue }] of this.failures) {
      const alert = this.findAlert(fault)
      if (alert && this.isAccepted(fault)) this.fail(`${fault.text} is accepted, but its alert stays open`)
      if (this.isAccepted(fault, now - MARGIN_MS)) continue
      if (!alert) this.fail(`${fault.text} is in no alert`)
      const isFlap = isReturn && this.pagedIds.has(alert.id) && now - since < STABLE_MS + MARGIN_MS
      if (isDue && !isFlap && !this.isSilenced(fault) && !this.acknowledgedIds.has(alert.id))
        this.fail(`${fault.text} has not paged`)
    }
  }

  /** Every alert closes, and whoever was paged is told so. */
  async finish() {
    for (const fault of [...this.failures.keys()]) await this.toggleFault(fault)
    await this.wait((STABLE_MS + MARGIN_MS) / 1000)
    if (this.alerts.some(({ state }) => state !== 'resolved')) this.fail('an alert outlasts the repairs')
    if (this.pagedIds.size > 0) this.fail(`alert ${[...this.pagedIds]} has sent no resolution`)
  }

  fail(problem) {
    const alerts = this.alerts.map(({ id, state, summary }) => `${id} ${state}: ${summary}`)
    expect.fail([problem, this.history.join(', '), ...alerts].join('\n'))
  }
}

test.each([...REGRESSION_SEEDS, ...SEEDS])(
  'every failure pages once, unless an operator said otherwise: seed %i',
  async (seed) => {
    const trial = new Trial(seed, await simulateCluster(toNetwork([])))
    for (let i = 0; i < ACTIONS_PER_SEQUENCE; i++) await trial.act()
    await trial.finish()
  },
)
