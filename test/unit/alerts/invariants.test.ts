import { beforeAll, expect, test, vi } from 'vitest'
import { Random } from '../../../lab/faults/random.ts'
import { AlertPipeline } from '../../support/notifier/alert-pipeline.ts'
import { FakeFabric, getLoopback, LEAVES, listPeers, NODES } from '../../support/notifier/fake-fabric.ts'
import { countRuns, sample, selectCases } from '../../support/thorough.ts'

const SEEDS = sample(
  'sequences of overlapping faults',
  Array.from({ length: 3000 }, (_, i) => i),
  countRuns(100),
)
/** A second fault meets a repair that is converging, mostly under a silence. */
const REGRESSION_SEEDS = [1061, 1538, 1722, 2021, 2135, 2850]
const ACTIONS_PER_SEQUENCE = 10
const MAX_FAULTS = 3
const DEADLINE_MS = 10_000
const PAUSES_S = [0, 1, 2, 5, 9, 12, 15, 25, 40, 100]
const PAIRS = NODES.flatMap((from) => NODES.map((to) => [from, to])).filter(
  ([from, to]) => from !== to && new FakeFabric([]).reaches(from, to),
)
const { baseline } = await new FakeFabric([]).toNetwork().learn()

// The time limits of the checks must not expire in a starved process.
beforeAll(() => void vi.useFakeTimers({ toFake: ['performance'] }))

function pickFault(random) {
  const kind = random.pick(['cut', 'shut', 'session', 'dead', 'blackhole', 'filter', 'withdraw'])
  const node = random.pick(kind === 'withdraw' ? LEAVES : NODES)
  if (kind === 'dead' || kind === 'withdraw') return { kind, node }
  const others = isOnCable({ kind }) ? listPeers(node) : LEAVES.filter((leaf) => leaf !== node)
  return { kind, node, other: random.pick(others) }
}

const isOnCable = ({ kind }) => ['cut', 'shut', 'session'].includes(kind)
const listOwners = (fault) => (isOnCable(fault) ? [fault.node, fault.other] : [fault.node])
const format = ({ kind, node, other = '' }) => `${kind} ${node} ${other}`

/** Runs random actions, and checks the invariants after every second. */
class Trial {
  pipeline = new AlertPipeline(Object.assign(new FakeFabric([]).toNetwork(), { baseline }))
  fabric = new FakeFabric([])
  /** The pairs that the faults cut, from a living node. */
  lostPairs = []
  history = []
  /** When each claim that must not stay true for 10 s became true. */
  violatedAt = new Map()
  subjects = new Map()
  /** The alert in which each fault has paged. */
  alertIds = new Map()

  constructor(seed) {
    this.random = new Random(seed)
  }

  setFaults(action, faults) {
    this.history.push(action)
    this.fabric = new FakeFabric(faults)
    const dead = NODES.filter((node) => this.fabric.has('dead', node))
    this.lostPairs = PAIRS.filter(([from, to]) => !this.fabric.reaches(from, to) && !dead.includes(from))
    // The kernel reports a link immediately, and routing follows.
    this.pipeline.report(this.fabric.toNetwork(), dead, (table) =>
      table === 'link' ? 0 : this.random.between(0, 2000),
    )
  }

  /** Injects a fault, repairs one, or fails over. */
  async act(isAllowed = () => true) {
    const { random, fabric } = this
    const roll = random.next()
    if (roll < 0.15) {
      this.history.push('failover')
      this.pipeline.failOver()
    } else if (fabric.faults.length === MAX_FAULTS || (roll < 0.45 && fabric.faults.length > 0)) {
      const [repaired, ...rest] = random.shuffle(fabric.faults)
      this.setFaults(`repair ${format(repaired)}`, rest)
    } else {
      const fault = Array.from({ length: 30 }, () => pickFault(random)).find(
        (one) => isAllowed(one) && !fabric.has(one.kind, one.node, one.other),
      )
      if (fault) this.setFaults(format(fault), [...fabric.faults, fault])
    }
    await this.wait(random.pick(PAUSES_S))
  }

  toggleSilence(node) {
    const { silenced } = this.pipeline
    if (!silenced.delete(node)) silenced.add(node)
    this.history.push(`silenced: [${[...silenced]}]`)
  }

  wait(seconds) {
    this.history.push(`${seconds} s`)
    return this.pipeline.run(seconds, () => this.verify())
  }

  verify() {
    const { now, tracker } = this.pipeline
    const { alerts, conditions } = tracker.getState()
    const members = [...conditions.values()]
      .filter(({ clearedAt, alertId }) => clearedAt === undefined && alerts.get(alertId)?.notification)
      .map(({ alertId, isOriginal, condition: { hostname, peer, diagnosis = {} } }) => {
        const { kind, loss, object } = diagnosis
        return { alertId, isOriginal, hostname, peer, kind, loss, object, alert: alerts.get(alertId) }
      })
    const claims = [...this.listHiddenPaths(members), ...this.listUnnamedFaults(members)]
    this.violatedAt = new Map(claims.map((claim) => [claim, this.violatedAt.get(claim) ?? now]))
    for (const [claim, since] of this.violatedAt) if (now - since >= DEADLINE_MS - 1000) this.fail(claim)
    for (const { id, hostname, summary, notification } of alerts.values()) {
      if (!notification || notification.silenced) continue
      if ((this.subjects.get(id) ?? hostname + summary) !== hostname + summary)
        this.fail(`alert ${id} has changed its subject`)
      this.subjects.set(id, hostname + summary)
    }
    for (const fault of this.fabric.faults)
      if (this.alertIds.has(fault) && alerts.get(this.alertIds.get(fault))?.state !== 'firing')
        this.fail(`${format(fault)} goes on, but its alert is resolved`)
  }

  /** Every lost path is in an alert that was notified, or is lost only by the faults of silenced nodes. */
  listHiddenPaths(members) {
    const {
      fabric,
      pipeline: { silenced },
    } = this
    // The death of a node with one cable left looks like the loss of that cable.
    const isCovered = (fault) =>
      listOwners(fault).some((node) => silenced.has(node)) ||
      (fault.kind === 'dead' && listPeers(fault.node).every((peer) => silenced.has(peer)))
    const planned = new FakeFabric(fabric.faults.filter(isCovered))
    return this.lostPairs.flatMap(([from, to]) => {
      const isExcused = silenced.has(from) || silenced.has(to) || !planned.reaches(from, to)
      const holds = ({ loss, hostname, peer }) =>
        (loss?.from.includes(from) && loss.to.includes(to)) ||
        (fabric.has('dead', to) && [hostname, peer].includes(to))
      const isKnown = members.some(
        (member) => holds(member) && (isExcused || !member.alert.notification.silenced),
      )
      return isKnown ? [] : `${from} to ${to} is lost, and in no alert that was notified`
    })
  }

  /** A blackhole or a dead cable that can be seen is never the effect of another fault. */
  listUnnamedFaults(members) {
    const { fabric } = this
    return fabric.faults.flatMap((fault) => {
      const { kind, node, other } = fault
      if (
        !['blackhole', 'cut'].includes(kind) ||
        listOwners(fault).some((one) => this.pipeline.silenced.has(one))
      )
        return []
      // A node that has been dead may still be booting.
      if ([node, other].some((one) => this.history.includes(`dead ${one} `))) return []
      if (kind === 'cut' && (fabric.has('shut', node, other) || fabric.has('shut', other, node))) return []
      const own = members.find(
        (member) =>
          member.isOriginal &&
          !member.alert.notification.silenced &&
          (kind === 'cut'
            ? member.kind === 'link-down' &&
              [member.hostname, member.peer].every((end) => end === node || end === other)
            : member.hostname === node && member.object?.includes(`${getLoopback(other)}/32`)),
      )
      if (own) this.alertIds.set(fault, own.alertId)
      return own ? [] : `${format(fault)} has not paged as a fault of its own`
    })
  }

  /** Only an alert that says that it is flapping may outlast the repairs. */
  async finish() {
    this.setFaults('repair all', [])
    await this.wait(15)
    for (const { id, state, clearedAt, recurrence } of this.pipeline.alerts)
      if (state !== 'resolved' && !(clearedAt && recurrence.returns >= 2)) this.fail(`alert ${id} stays open`)
  }

  fail(problem) {
    const alerts = this.pipeline.alerts.map(
      ({ id, state, notification, summary }) =>
        `${id} ${state}${notification?.silenced ? ' (silenced)' : ''}: ${summary}`,
    )
    expect.fail([problem, this.history.join(', '), ...alerts].join('\n'))
  }
}

test.each([...new Set([...selectCases(REGRESSION_SEEDS), ...SEEDS])])(
  'overlapping faults, repairs, silences and failovers hide no outage: seed %i',
  async (seed) => {
    const trial = new Trial(seed)
    await trial.wait(1)
    for (let i = 0; i < ACTIONS_PER_SEQUENCE; i++) {
      if (trial.random.next() < 0.25) trial.toggleSilence(trial.random.pick(NODES))
      await trial.act()
    }
    await trial.finish()
  },
)

test.each(SEEDS.filter((_, i) => i % 3 === 0))(
  'work on a silenced node never pages: seed %i',
  async (seed) => {
    const trial = new Trial(seed)
    const node = trial.random.pick(NODES)
    trial.toggleSilence(node)
    await trial.wait(1)
    for (let i = 0; i < ACTIONS_PER_SEQUENCE; i++)
      await trial.act((fault) => listOwners(fault).includes(node))
    await trial.finish()
    if (trial.pipeline.pages.length > 0) trial.fail('it has paged')
  },
)
