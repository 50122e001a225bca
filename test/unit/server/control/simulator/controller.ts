import type {
  PeerPollResult,
  ProposalRejection,
  ServerReport,
} from '../../../../../src/model/cluster/server-report.ts'
import {
  type ControllerReason,
  controllerReasons,
} from '../../../../../src/model/messages/controller-reasons.ts'
import { collectReports } from '../../../../../src/server/control/decide/cluster-facts.ts'
import { decideKeyStep } from '../../../../../src/server/control/decide/key-rotation.ts'
import {
  findProposalOutcome,
  listJoiningServers,
  listProposedServers,
} from '../../../../../src/server/control/decide/proposal-outcome.ts'
import type { ControlDecision, ControlDecisionInput } from '../../../../../src/server/control/decide/types.ts'
import { ConditionTimers } from '../../../../../src/server/control/observe/condition-timers.ts'
import { planActionSteps, type Step } from './actions.ts'
import { planKeySteps, recordKeyHolders } from './keys.ts'
import type { ModelServer } from './server.ts'

const IDLE_INTERVAL_MS = 500
const FAST_POLL_INTERVAL_MS = 60
const HEARTBEAT_INTERVAL_MS = 1000

/**
 * Models the state and timing of server/control/controller.ts. As in reality, a decision is executed up to
 * three steps after the observation that it is based on.
 */
export class ModelController {
  refusal: ProposalRejection | undefined
  problem: ControllerReason | undefined
  greets: readonly string[] = []
  decision: ControlDecision = { action: { do: 'nothing' }, reason: controllerReasons.create('starting') }
  private readonly server: ModelServer
  private nextAt: number
  private todo: { steps: Step[]; view: ControlDecisionInput; after: () => void } | undefined
  private delaySteps = 0
  private readonly timers: ConditionTimers
  private lastHeartbeatAt = 0
  private proposedServers: readonly string[] = []

  constructor(server: ModelServer) {
    const { now, random } = server.world
    this.server = server
    this.timers = new ConditionTimers(() => server.world.now)
    this.nextAt = now + Math.floor(random() * IDLE_INTERVAL_MS)
  }

  wakeUp(): void {
    this.nextAt = this.server.world.now
  }

  candidates(): readonly string[] {
    return [...(this.server.disk.proposal?.order ?? []), ...this.proposedServers]
  }

  step(): void {
    const { now, random } = this.server.world
    if (this.todo) this.executeStep()
    else if (now >= this.nextAt) {
      this.observeAndDecide()
      this.delaySteps = Math.floor(random() * 3)
    }
  }

  private executeStep(): void {
    if (this.delaySteps > 0) {
      this.delaySteps -= 1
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
      this.rest(IDLE_INTERVAL_MS)
    }
    this.todo = undefined
  }

  private rest(ms: number): void {
    const { now, random } = this.server.world
    this.nextAt = now + ms * (0.8 + random() * 0.4)
  }

  private observeAndDecide(): void {
    const { server } = this
    const { disk, world } = server
    const all = new Set([...(disk.desired?.order ?? []), ...this.candidates()])
    const peers = new Map([...all].filter((ip) => ip !== server.ip).map((ip) => [ip, server.poll(ip)]))
    const mine = server.report()
    this.finalizeProposal(mine, peers)
    const view = this.timers.buildView(server.ip, mine, peers)
    this.decision = world.decide(view)
    world.recordDecision(server.ip, this.decision)
    const { action } = this.decision
    this.rest(
      this.timers.needsFastPoll(disk.desired?.formed === true, false)
        ? FAST_POLL_INTERVAL_MS
        : IDLE_INTERVAL_MS,
    )
    recordKeyHolders(server, mine)
    const keyStep = decideKeyStep(view, action)
    if (keyStep) {
      world.record(`${server.ip} ${JSON.stringify(keyStep.action)}`)
      const steps = [...planKeySteps(keyStep.action, mine), ...planActionSteps(action)]
      this.todo = { steps, view, after: () => {} }
      return
    }
    if (action.do === 'nothing') this.problem = undefined
    if (
      action.do === 'nothing' ||
      (action.do === 'heartbeat' && world.now - this.lastHeartbeatAt < HEARTBEAT_INTERVAL_MS - 100)
    )
      return
    const after = () => {
      if (action.do === 'heartbeat') this.lastHeartbeatAt = world.now
      this.timers.recordAction(action, mine)
    }
    this.todo = { steps: planActionSteps(action), view, after }
  }

  private finalizeProposal(mine: ServerReport, peers: ReadonlyMap<string, PeerPollResult>): void {
    const reports = [...collectReports({ mine, peers }).values()]
    const { disk, world } = this.server
    const { proposal, desired } = disk
    this.proposedServers = listProposedServers(reports)
    this.greets = listJoiningServers(reports, desired?.order)
    if (proposal && findProposalOutcome(proposal, desired, reports, world.now) !== undefined)
      disk.proposal = undefined
  }
}
