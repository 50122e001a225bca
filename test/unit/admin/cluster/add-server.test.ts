import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { applyServerList, type ServerListChange } from '../../../../src/admin/cluster/add-server.ts'
import type { AdminCommandDeps } from '../../../../src/admin/core/deps.ts'
import type { ProposalOutcome } from '../../../../src/cluster/control/decide/proposal-outcome.ts'
import type {
  ClusterChangeProposal,
  PeerPollResult,
  ServerReport,
} from '../../../../src/protocol/cluster/server-report.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { EXIT_STATUS } from '../../../../src/protocol/messages/exit-status.ts'
import { type ProgressStep, progressSteps } from '../../../../src/protocol/messages/progress.ts'
import { unreachableReasons } from '../../../../src/protocol/messages/unreachable-reasons.ts'
import {
  A,
  B,
  C,
  configuredServer,
  D,
  freeTextReason,
  healthy,
  member,
  ORDER,
} from '../../../support/server/model/reports.ts'

/** The cluster as A sees it: the reports, its own first, and the peers that it cannot reach. */
let reports: readonly ServerReport[]
let unreachablePeers: Readonly<Record<string, PeerPollResult>>
let proposal: ClusterChangeProposal | undefined
let outcome: ProposalOutcome | undefined

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] })
  unreachablePeers = {}
  proposal = undefined
  outcome = undefined
})
afterEach(() => {
  vi.useRealTimers()
})

const leave = vi.fn()
const deps = {
  self: A,
  controller: {
    report: async () => reports[0],
    pollPeers: async () =>
      new Map<string, PeerPollResult>([
        ...reports.slice(1).map((report) => [report.ip, { report }] as const),
        ...Object.entries(unreachablePeers),
      ]),
    wakeUp: () => {},
    outcome: () => outcome,
    activity: freeTextReason('its work'),
  },
  state: {
    get desired() {
      return reports[0]!.desired
    },
    get proposal() {
      return proposal
    },
    leave,
    propose(proposed: ClusterChangeProposal) {
      proposal = proposed
    },
  },
} as unknown as AdminCommandDeps

/** Starts the command. `exit` stays undefined while it is running. */
function startCommand(change: ServerListChange, isConnected = true) {
  const lines: string[] = []
  const command = { lines, exit: undefined as number | undefined }
  const emit = (step: ProgressStep) => lines.push(progressSteps.format(step))
  void applyServerList(deps, change, emit, () => isConnected).then((exit) => {
    command.exit = exit
  })
  return command
}
const advance = (ms: number) => vi.advanceTimersByTimeAsync(ms)

describe('forming a cluster', () => {
  const formation: ServerListChange = { kind: 'formation', order: ORDER, self: A }

  test('tells the operator to run the command on the unconfigured servers', async () => {
    reports = [configuredServer(A, ORDER), configuredServer(B, ORDER)]
    unreachablePeers = { [C]: { unreachable: unreachableReasons.create('not-told', { server: A }) } }
    const command = startCommand(formation)
    await advance(0)
    expect(command).toEqual({
      lines: [
        '2 of 3 servers are configured.',
        `Now run the same command on ${C}, in any order. You do not need to wait between servers.`,
      ],
      exit: EXIT_STATUS.success,
    })
  })

  test('waits for a slow server before reporting it as unconfigured', async () => {
    reports = [configuredServer(A, ORDER), configuredServer(B, ORDER)]
    unreachablePeers = {
      [C]: { unreachable: unreachableReasons.create('no-answer', { server: C, ms: 1200 }) },
    }
    const command = startCommand(formation)
    await advance(2000)
    expect(command.exit).toBeUndefined()
    await advance(4000)
    expect(command.lines).toContain('2 of 3 servers are configured.')
    expect(command.exit).toBeDefined()
  })

  const slowResults: Record<string, PeerPollResult> = {
    'a timeout': { unreachable: unreachableReasons.create('no-answer', { server: C, ms: 1200 }) },
    'a closed connection': { unreachable: unreachableReasons.create('hung-up', { server: C }) },
    'the result of an earlier poll': {
      unreachable: unreachableReasons.create('cluster-ended', { server: C }),
      isStale: true,
    },
  }
  test.each(Object.entries(slowResults))('does not take %s for a missing list', async (_, result) => {
    const setSlow = (isSlow: boolean) => {
      reports = (isSlow ? [A, B] : ORDER).map((ip) => configuredServer(ip, ORDER))
      unreachablePeers = isSlow ? { [C]: result } : {}
    }
    setSlow(true)
    const command = startCommand(formation)
    await advance(1000)
    setSlow(false)
    await advance(6000)
    setSlow(true)
    await advance(1000)
    setSlow(false)
    reports = healthy(A)(A)
    await advance(1000)
    expect(command.lines.at(-1)).toContain('HA mode is on')
  })

  test('withdraws the list if a later server turns out to be in use', async () => {
    const waiting = configuredServer(B, ORDER)
    reports = [configuredServer(A, ORDER), { ...waiting, redis: { ...waiting.redis!, channels: ['pager'] } }]
    const command = startCommand(formation)
    await advance(0)
    expect(command).toEqual({
      lines: [expect.stringContaining(`netq config ts add server ${B} ${A} ${C}`)],
      exit: EXIT_STATUS.negative,
    })
    expect(leave).toHaveBeenCalledOnce()
  })

  test('fails if a server has a different list or an untrusted certificate', async () => {
    reports = [configuredServer(A, ORDER), configuredServer(B, [B, A, D])]
    const other = startCommand(formation)
    await advance(0)
    expect(other.lines[1]).toMatch(new RegExp(`^${B} has a different server list: ${B} ${A} ${D}\\.`))
    reports = [configuredServer(A, ORDER), configuredServer(B, ORDER)]
    const reason = unreachableReasons.create('other-certificate', { server: C, pinned: 'AA', shown: 'BB' })
    unreachablePeers = { [C]: { unreachable: reason } }
    const untrusted = startCommand(formation)
    await advance(0)
    expect(untrusted.lines[1]).toMatch(new RegExp(`^${C}: the certificate of ${C} has changed`))
    expect([other.exit, untrusted.exit]).toEqual([EXIT_STATUS.negative, EXIT_STATUS.negative])
  })

  test('reports progress until HA is on, and gives up after a minute without progress', async () => {
    reports = ORDER.map((ip) => configuredServer(ip, ORDER))
    const command = startCommand(formation)
    const second = startCommand(formation)
    await advance(30_000)
    expect(command.lines[0]).toBe('3 of 3 servers are configured; forming the cluster.')
    expect(command.exit).toBeUndefined()
    reports = healthy(A)(A)
    await advance(1000)
    expect(command.lines.at(-1)).toBe(`HA mode is on: ${A} is the master, ${B} and ${C} are its replicas.`)
    expect([command.exit, second.exit]).toEqual([EXIT_STATUS.success, EXIT_STATUS.success])

    reports = ORDER.map((ip) => configuredServer(ip, ORDER))
    const stuck = startCommand(formation)
    await advance(61_000)
    expect(stuck.lines.slice(-2)).toEqual([
      'The cluster is not fully formed yet: its work.',
      progressSteps.format(progressSteps.create('goes-on')),
    ])
    expect(stuck.exit).toBe(EXIT_STATUS.indeterminate)
  })
})

describe('changing the server list', () => {
  const change = (...order: string[]): ServerListChange => ({
    kind: 'change',
    request: { order, base: 1 },
    from: ORDER,
  })

  test('changes nothing for the same list, and suggests step-down if the first server is not the master', async () => {
    const same = { kind: 'same', order: ORDER } as const
    const submitWithMaster = (master: string) => {
      reports = healthy(master)(A)
      return startCommand(same)
    }
    const first = submitWithMaster(A)
    const second = submitWithMaster(B)
    await advance(0)
    const already = `The server list is already ${ORDER.join(' ')}`
    expect(first.lines).toEqual([`${already}; ${A} is the master. Nothing was changed.`])
    expect(second.lines[0]).toMatch(
      /Nothing was changed\. To switch the master, run on \S+: netq config ts step-down$/,
    )
  })

  test('prints the plan, proposes the change, and waits until all servers agree', async () => {
    reports = healthy(A)(A)
    const order = [B, A, C]
    const command = startCommand(change(...order))
    await advance(1000)
    expect(command.lines[0]).toBe(`The current master is ${A}; the new master will be ${B}.`)
    expect(proposal).toMatchObject({ order, base: 1 })
    outcome = 'made'
    // The change is committed, but has not reached every server.
    await advance(1000)
    expect(command.exit).toBeUndefined()
    const desired = { order, clusterId: 'cluster', generation: 2, formed: true }
    reports = healthy(B, { [A]: { desired }, [B]: { desired }, [C]: { desired } })(A)
    await advance(1000)
    expect(command.lines.at(-1)).toBe(`${B} is the master, ${A} and ${C} are its replicas; all three agree.`)
    expect(command.exit).toBe(EXIT_STATUS.success)
  })

  /**
   * Runs a change until the master has committed it. `desired` is the state that an updated server reports.
   */
  async function runUntilCommitted(...order: string[]) {
    reports = healthy(A)(A)
    const command = startCommand(change(...order))
    await advance(1000)
    outcome = 'made'
    return { command, desired: { order, clusterId: 'cluster', generation: 2, formed: true } }
  }

  test('refuses a replacement that is in use, and proposes nothing', async () => {
    const order = [A, B, D]
    const waiting = configuredServer(D, order)
    const report = { ...waiting, redis: { ...waiting.redis!, monitored: { hosts: 3, devices: 0 } } }
    reports = healthy(A)(A)
    const lines: string[] = []
    const exit = await applyServerList(
      { ...deps, peers: { probe: async () => ({ report }) } as never },
      { kind: 'change', request: { order, base: 1 }, from: ORDER },
      (step) => lines.push(progressSteps.format(step)),
      () => true,
    )
    expect([exit, proposal]).toEqual([EXIT_STATUS.negative, undefined])
    expect(lines).toEqual([expect.stringMatching(`^${D} is in use: .* 3 hosts.* Nothing was changed`)])
  })

  test('does not finish because of one late report from a lagging server', async () => {
    const { command, desired } = await runUntilCommitted(B, A, C)
    const lagging = healthy(B, { [A]: { desired }, [B]: { desired } })(A)
    reports = lagging
    await advance(10_000)
    reports = lagging.filter(({ ip }) => ip !== C)
    unreachablePeers = { [C]: { unreachable: unreachableReasons.create('not-asked') } }
    await advance(2000)
    expect(command.exit).toBeUndefined()
    // A server that stays unreachable is not waited for.
    await advance(4000)
    expect(command.lines.at(-1)).toContain(`${C} is unreachable`)
    expect(command.exit).toBe(EXIT_STATUS.success)
  })

  test('does not finish because of one late report while another server has long been down', async () => {
    const { command, desired } = await runUntilCommitted(A, C, B)
    const gone = { unreachable: unreachableReasons.create('not-asked') }
    reports = healthy(A, { [A]: { desired } })(A).filter(({ ip }) => ip !== C)
    unreachablePeers = { [C]: gone }
    await advance(10_000)
    reports = reports.slice(0, 1)
    unreachablePeers = { [B]: gone, [C]: gone }
    await advance(2000)
    expect(command.exit).toBeUndefined()
  })

  test('proposes nothing once the client has disconnected', async () => {
    reports = healthy(A)(A)
    const command = startCommand(change(B, A, C), false)
    await advance(1000)
    expect(proposal).toBeUndefined()
    expect(command.exit).toBe(EXIT_STATUS.negative)
  })

  test('fails with the reason if the change is canceled or lost', async () => {
    reports = healthy(A)(A)
    const refused = startCommand(change(B, A, C))
    await advance(0)
    outcome = controllerReasons.create('taken-back', { server: C })
    await advance(1000)
    expect(refused.lines.at(-1)).toBe(`${controllerReasons.format(outcome)}.`)
    expect(refused.exit).toBe(EXIT_STATUS.negative)
    outcome = undefined
    const lost = startCommand(change(B, A, C))
    await advance(0)
    reports = [member(A, { desired: undefined })]
    await advance(1000)
    expect(lost).toMatchObject({ exit: EXIT_STATUS.negative })
    expect(lost.lines.at(-1)).toBe(progressSteps.format(progressSteps.create('change-lost')))
  })

  test('tells the operator to run the command on a new, unconfigured server', async () => {
    reports = [...healthy(A)(A), member(D, { desired: undefined })]
    const command = startCommand(change(A, B, D))
    await advance(1000)
    expect(command.exit).toBeUndefined()
    await advance(2000)
    expect(command).toEqual({
      lines: [
        `${D} replaces ${C}.`,
        `Now run the same command on ${D}: netq config ts add server ${A} ${B} ${D}`,
        progressSteps.format(progressSteps.create('made-later')),
      ],
      exit: EXIT_STATUS.success,
    })
  })
})
