import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { PeerObservation, Proposal, ServerReport } from '../../../../../src/model/cluster/report.ts'
import { controllerReasons } from '../../../../../src/model/messages/controller-reasons.ts'
import { EXIT } from '../../../../../src/model/messages/exit.ts'
import { type ProgressStep, progressSteps } from '../../../../../src/model/messages/progress.ts'
import { unreachableReasons } from '../../../../../src/model/messages/unreachable.ts'
import { applyServerList, type ServerListChange } from '../../../../../src/server/api/cluster/add-server.ts'
import type { CommandDeps } from '../../../../../src/server/api/core/deps.ts'
import type { ProposalOutcome } from '../../../../../src/server/control/decide/proposal.ts'
import { A, B, C, D, healthy, member, ORDER, said, told } from '../../../../support/server/model/reports.ts'

/** What A sees: its own report first, and why it has none of the others. */
let reports: readonly ServerReport[]
let away: Readonly<Record<string, PeerObservation>>
let proposal: Proposal | undefined
let outcome: ProposalOutcome | undefined

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] })
  away = {}
  proposal = undefined
  outcome = undefined
})
afterEach(() => {
  vi.useRealTimers()
})

const parts = {
  self: A,
  controller: {
    report: async () => reports[0],
    askPeers: async () =>
      new Map<string, PeerObservation>([
        ...reports.slice(1).map((report) => [report.ip, { report }] as const),
        ...Object.entries(away),
      ]),
    hurry: () => {},
    outcome: () => outcome,
    doing: said('its work'),
  },
  state: {
    get desired() {
      return reports[0]!.desired
    },
    get proposal() {
      return proposal
    },
    propose(asked: Proposal) {
      proposal = asked
    },
  },
} as unknown as CommandDeps

/** Follows it for so long; how it ended is undefined while it goes on. */
function following(taken: ServerListChange, stays = true) {
  const lines: string[] = []
  const command = { lines, exit: undefined as number | undefined }
  const say = (step: ProgressStep) => lines.push(progressSteps.format(step))
  void applyServerList(parts, taken, say, () => stays).then((exit) => {
    command.exit = exit
  })
  return command
}
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms)

describe('a list for servers that are in no cluster', () => {
  const formation: ServerListChange = { kind: 'formation', order: ORDER, self: A }

  test('is to be typed on the servers that do not have it', async () => {
    reports = [told(A, ORDER), told(B, ORDER)]
    away = { [C]: { unreachable: unreachableReasons.create('not-told', { server: A }) } }
    const command = following(formation)
    await pass(0)
    expect(command).toEqual({
      lines: [
        '2 of 3 servers are configured.',
        `Now run the same command on ${C}, in any order; nothing has to be waited for.`,
      ],
      exit: EXIT.success,
    })
  })

  test('is not to be typed again on a server whose report is late, unless it stays away', async () => {
    reports = [told(A, ORDER), told(B, ORDER)]
    away = { [C]: { unreachable: unreachableReasons.create('no-answer', { server: C, ms: 1200 }) } }
    const command = following(formation)
    await pass(2000)
    expect(command.exit).toBeUndefined()
    await pass(4000)
    expect(command.lines).toContain('2 of 3 servers are configured.')
    expect(command.exit).toBeDefined()
  })

  test('is not that of another server, or one of them is not believed: no', async () => {
    reports = [told(A, ORDER), told(B, [B, A, D])]
    const other = following(formation)
    await pass(0)
    expect(other.lines[1]).toMatch(new RegExp(`^${B} was given another list: ${B} ${A} ${D}\\.`))
    reports = [told(A, ORDER), told(B, ORDER)]
    const why = unreachableReasons.create('other-certificate', { server: C, pinned: 'AA', shown: 'BB' })
    away = { [C]: { unreachable: why } }
    const stranger = following(formation)
    await pass(0)
    expect(stranger.lines[1]).toMatch(new RegExp(`^${C}: the certificate of ${C} is not the known one`))
    expect([other.exit, stranger.exit]).toEqual([EXIT.negative, EXIT.negative])
  })

  test('is followed until HA is on; where nothing new happens for a minute, that is said', async () => {
    reports = ORDER.map((ip) => told(ip, ORDER))
    const [command, left] = [following(formation), following(formation)]
    await pass(30_000)
    expect(command.lines[0]).toBe('3 of 3 servers are configured; forming the cluster.')
    expect(command.exit).toBeUndefined()
    reports = healthy(A)(A)
    await pass(1000)
    expect(command.lines.at(-1)).toBe(`HA mode is on: ${A} is the master, ${B} and ${C} are its replicas.`)
    expect([command.exit, left.exit]).toEqual([EXIT.success, EXIT.success])

    reports = ORDER.map((ip) => told(ip, ORDER))
    const stuck = following(formation)
    await pass(61_000)
    expect(stuck.lines.slice(-2)).toEqual([
      'The cluster is not complete yet: its work.',
      progressSteps.format(progressSteps.create('goes-on')),
    ])
    expect(stuck.exit).toBe(EXIT.indeterminate)
  })
})

describe('another list for a cluster', () => {
  const change = (...order: string[]): ServerListChange => ({
    kind: 'change',
    request: { order, base: 1 },
    from: ORDER,
  })

  test('is none if it has that: where its first is not the master, it says how to have another', async () => {
    const same = { kind: 'same', order: ORDER } as const
    const typed = (master: string) => {
      reports = healthy(master)(A)
      return following(same)
    }
    const [first, second] = [typed(A), typed(B)]
    await pass(0)
    const already = `The servers are ${ORDER.join(' ')} already`
    expect(first.lines).toEqual([`${already}; ${A} is the master. Nothing was changed.`])
    expect(second.lines[0]).toMatch(
      /Nothing was changed\. To have another master, on \S+: netq config ts step-down$/,
    )
  })

  test('is announced, asked for, and followed until all servers agree on it', async () => {
    reports = healthy(A)(A)
    const order = [B, A, C]
    const command = following(change(...order))
    await pass(1000)
    expect(command.lines[0]).toBe(`${A} is the master now; ${B} is to be the master.`)
    expect(proposal).toMatchObject({ order, base: 1 })
    outcome = 'made'
    // The list is made; not all have it yet.
    await pass(1000)
    expect(command.exit).toBeUndefined()
    const desired = { order, clusterId: 'cluster', generation: 2, formed: true }
    reports = healthy(B, { [A]: { desired }, [B]: { desired }, [C]: { desired } })(A)
    await pass(1000)
    expect(command.lines.at(-1)).toBe(`${B} is the master, ${A} and ${C} are its replicas; all three agree.`)
    expect(command.exit).toBe(EXIT.success)
  })

  /** Follows a change until the master has made it; `desired` is what a server reports that has it. */
  async function made(...order: string[]) {
    reports = healthy(A)(A)
    const command = following(change(...order))
    await pass(1000)
    outcome = 'made'
    return { command, desired: { order, clusterId: 'cluster', generation: 2, formed: true } }
  }

  test('is not done because the report of a server that is not ready is late once, long after', async () => {
    const { command, desired } = await made(B, A, C)
    const lagging = healthy(B, { [A]: { desired }, [B]: { desired } })(A)
    reports = lagging
    await pass(10_000)
    reports = lagging.filter(({ ip }) => ip !== C)
    away = { [C]: { unreachable: unreachableReasons.create('not-asked') } }
    await pass(2000)
    expect(command.exit).toBeUndefined()
    // One that stays away is not waited for.
    await pass(4000)
    expect(command.lines.at(-1)).toContain(`${C} cannot be reached`)
    expect(command.exit).toBe(EXIT.success)
  })

  test('is not done for one late report while another server has long been away', async () => {
    const { command, desired } = await made(A, C, B)
    const gone = { unreachable: unreachableReasons.create('not-asked') }
    reports = healthy(A, { [A]: { desired } })(A).filter(({ ip }) => ip !== C)
    away = { [C]: gone }
    await pass(10_000)
    reports = reports.slice(0, 1)
    away = { [B]: gone, [C]: gone }
    await pass(2000)
    expect(command.exit).toBeUndefined()
  })

  test('is not asked for once whoever typed it has left', async () => {
    reports = healthy(A)(A)
    const command = following(change(B, A, C), false)
    await pass(1000)
    expect(proposal).toBeUndefined()
    expect(command.exit).toBe(EXIT.negative)
  })

  test('that the master refuses, or that another one came before: no, with the reason', async () => {
    reports = healthy(A)(A)
    const refused = following(change(B, A, C))
    await pass(0)
    outcome = controllerReasons.create('taken-back', { server: C })
    await pass(1000)
    expect(refused.lines.at(-1)).toBe(`${controllerReasons.format(outcome)}.`)
    expect(refused.exit).toBe(EXIT.negative)
    outcome = undefined
    const lost = following(change(B, A, C))
    await pass(0)
    reports = [member(A, { desired: undefined })]
    await pass(1000)
    expect(lost).toMatchObject({ exit: EXIT.negative })
    expect(lost.lines.at(-1)).toBe(progressSteps.format(progressSteps.create('change-lost')))
  })

  test('with a server that was not told of it: the command is to be typed there, and ends', async () => {
    reports = [...healthy(A)(A), member(D, { desired: undefined })]
    const command = following(change(A, B, D))
    await pass(1000)
    expect(command.exit).toBeUndefined()
    await pass(2000)
    expect(command).toEqual({
      lines: [
        `${D} takes the place of ${C}.`,
        `Now run the same command on ${D}: netq config ts add server ${A} ${B} ${D}`,
        progressSteps.format(progressSteps.create('made-later')),
      ],
      exit: EXIT.success,
    })
  })
})
