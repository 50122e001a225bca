import type {
  PeerObservation,
  ProposalRejection,
  ServerReport,
} from '../../../../../src/model/cluster/report.ts'
import {
  type ControllerReason,
  controllerReasons,
} from '../../../../../src/model/messages/controller-reasons.ts'
import { collectReports } from '../../../../../src/server/control/decide/cluster-facts.ts'
import {
  findProposalOutcome,
  listJoiningServers,
  listProposedServers,
} from '../../../../../src/server/control/decide/proposal.ts'
import type { ControlDecision, ControlView } from '../../../../../src/server/control/decide/types.ts'
import { ConditionTimers } from '../../../../../src/server/control/observe/timers.ts'
import { act, type Step } from './actions.ts'
import type { ModelServer } from './server.ts'

const AT_REST_MS = 500
const LEADERLESS_MS = 60
const MARK_MS = 1000

/**
 * The loop of cts-auth in the model: what test/unit/server/control/simulator/controller.ts keeps between two rounds, and its pace. A decision is
 * carried out up to three steps after what it was made from was seen, as a real one is late too.
 */
export class ModelController {
  refusal: ProposalRejection | undefined
  problem: ControllerReason | undefined
  greets: readonly string[] = []
  decision: ControlDecision = { action: { do: 'nothing' }, reason: controllerReasons.create('starting') }
  private readonly server: ModelServer
  private nextAt: number
  private todo: { steps: Step[]; view: ControlView; after: () => void } | undefined
  private late = 0
  private readonly durations: ConditionTimers
  private marked = 0
  private candidatesSeen: readonly string[] = []

  constructor(server: ModelServer) {
    const { now, random } = server.world
    this.server = server
    this.durations = new ConditionTimers(() => server.world.now)
    this.nextAt = now + Math.floor(random() * AT_REST_MS)
  }

  hurry(): void {
    this.nextAt = this.server.world.now
  }

  candidates(): readonly string[] {
    return [...(this.server.disk.proposal?.order ?? []), ...this.candidatesSeen]
  }

  step(): void {
    const { now, random } = this.server.world
    if (this.todo) this.carryOn()
    else if (now >= this.nextAt) {
      this.look()
      this.late = Math.floor(random() * 3)
    }
  }

  private carryOn(): void {
    if (this.late > 0) {
      this.late -= 1
      return
    }
    const { steps, view, after } = this.todo!
    try {
      const next = steps[0]!
      if (next(this.server, view) === 'again') return
      steps.shift()
      if (steps.length > 0) return
      after()
      this.problem = undefined
      this.rest(100)
    } catch (error) {
      this.problem = controllerReasons.create('failed', { problem: (error as Error).message })
      this.rest(AT_REST_MS)
    }
    this.todo = undefined
  }

  private rest(ms: number): void {
    const { now, random } = this.server.world
    this.nextAt = now + ms * (0.8 + random() * 0.4)
  }

  private look(): void {
    const { server } = this
    const { disk, world } = server
    const all = new Set([...(disk.desired?.order ?? []), ...this.candidates()])
    const peers = new Map([...all].filter((ip) => ip !== server.ip).map((ip) => [ip, server.ask(ip)]))
    const mine = server.report()
    this.settleProposal(mine, peers)
    const view = this.durations.buildView(server.ip, mine, peers)
    this.decision = world.decide(view)
    world.decided(server.ip, this.decision)
    const { action } = this.decision
    this.rest(this.durations.needsFastPoll(disk.desired?.formed === true, false) ? LEADERLESS_MS : AT_REST_MS)
    if (action.do === 'nothing') this.problem = undefined
    if (action.do === 'nothing' || (action.do === 'mark' && world.now - this.marked < MARK_MS - 100)) return
    const after = () => {
      if (action.do === 'mark') this.marked = world.now
      this.durations.recordAction(action, mine)
    }
    this.todo = { steps: act(action), view, after }
  }

  private settleProposal(mine: ServerReport, peers: ReadonlyMap<string, PeerObservation>): void {
    const reports = [...collectReports({ mine, peers }).values()]
    const { disk, world } = this.server
    const { proposal, desired } = disk
    this.candidatesSeen = listProposedServers(reports)
    this.greets = listJoiningServers(reports, desired?.order)
    if (proposal && findProposalOutcome(proposal, desired, reports, world.now) !== undefined)
      disk.proposal = undefined
  }
}
