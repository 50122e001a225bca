import { mkdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../src/base/platform/log.ts'
import { buildCommit } from '../cluster/commit-build.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { monotonicMs } from '../verify/agent-journal.ts'
import { RoundChecker } from './checkers/checker.ts'
import { LivenessChecker } from './checkers/liveness.ts'
import { OperatorWatch } from './checkers/operator-watch.ts'
import { ReceiverWatch } from './checkers/receiver-watch.ts'
import { attackFaults } from './kinds/attackers.ts'
import { externalFaults } from './kinds/external/index.ts'
import type { Fault } from './kinds/fault.ts'
import { listFaults } from './kinds/index.ts'
import { pollerFaults } from './kinds/pollers.ts'
import { type FaultRunOptions, parseOptions } from './options.ts'
import { planExternalEpisode, planHeldEpisode, planRound, type RoundPlan } from './plan.ts'
import { regressionRounds } from './regression-rounds.ts'
import { Round, type RoundDeps } from './round.ts'
import { RunSummary } from './summary.ts'
import { Testbed } from './testbed/testbed.ts'

const AGENTS = 5
const CHANGES_PER_SECOND = 25
/** Ends a round that hangs, so that the run goes on. */
const ROUND_TIMEOUT_MS = 900_000
/** lab/faults/main.ts copies this file's bundle into the run's directory, and starts it in the checkout. */
const programs = import.meta.dirname
const folder = dirname(programs)

/** A testbed and its checkers, which are reused until a round fails. */
type Session = Pick<RoundDeps, 'testbed' | 'checker' | 'liveness' | 'watch' | 'receiverWatch'>

async function main(options: FaultRunOptions): Promise<number> {
  const product =
    options.release === undefined ? programs : buildCommit(options.release, process.cwd()).programs
  const summary = new RunSummary(options)
  const print = (line: string) => summary.print(line)
  const interrupted = waitForStopSignal()
  let stopped = false
  void interrupted.then(() => {
    stopped = true
  })
  const end = Date.now() + options.minutes * 60_000
  let session: Session | undefined
  const last = options.round + options.rounds - 1
  let isOver = false
  for (let round = options.round; round <= last && !isOver && !stopped; round++) {
    const startedAt = monotonicMs()
    summary.begin(round)
    try {
      session ??= await openSession(round, options.devices, product, summary)
      const faults = [
        ...listFaults(session.testbed.clocks !== undefined),
        ...(options.devices > 0 ? pollerFaults : []),
      ]
      const deps = { ...session, tally: summary.tally, faults: [...faults, ...attackFaults], print }
      // A round decides before its checks whether it is the last, so that the final comparison is among them.
      const isLast = () => {
        isOver = round === last || Date.now() >= end
        return isOver
      }
      const run = new Round(deps).run(selectPlan(options, round, faults), isLast)
      const result = await Promise.race([run, interrupted, rejectAfter(ROUND_TIMEOUT_MS)])
      if (!result && !summary.tally.hasViolations) break
      if (!result) throw new Error('the run was interrupted')
      if (summary.add(result)) continue
    } catch (error) {
      summary.recordAborted(errorMessage(error))
    }
    if (session) {
      const saveTo = join(folder, `round-${round}`)
      summary.reportEvents(session.watch.listEvents(startedAt), saveTo)
      await close(session, saveTo).catch((error: unknown) =>
        print(`the testbed was not saved or removed completely: ${errorMessage(error)}`),
      )
    }
    session = undefined
    isOver ||= Date.now() >= end
  }
  if (session) await close(session)
  return summary.end(folder)
}

function selectPlan(options: FaultRunOptions, round: number, available: readonly Fault[]): RoundPlan {
  const { seed, episodes, kinds, regression } = options
  if (regression !== undefined) return regressionRounds[regression - 1]!
  const isChosen = ({ kind }: Pick<Fault, 'kind'>) => kinds?.includes(kind) ?? true
  const faults = available.filter(isChosen)
  const externals = externalFaults.filter(isChosen)
  if (faults.length + externals.length === 0)
    throw new Error('none of these kinds is available; see --devices and libfaketime')
  const includes = (sort: typeof episodes) => episodes === 'all' || episodes === sort
  const attacks = kinds ? [] : attackFaults
  return {
    episodes: includes('short') && faults.length > 0 ? planRound(seed, round, faults, attacks) : [],
    external: includes('external') ? planExternalEpisode(seed, round, externals, faults) : undefined,
    held: includes('held') ? planHeldEpisode(seed, round, faults) : undefined,
  }
}

async function rejectAfter(ms: number): Promise<never> {
  await delay(ms)
  throw new Error(`it did not end within ${ms / 1000} s`)
}

/** Starts a new cluster with pushing agents. */
async function openSession(
  round: number,
  devices: number,
  product: string,
  summary: RunSummary,
): Promise<Session> {
  // Each testbed has its own directory, so that what is left of a failed one cannot reach the next.
  const directory = join(folder, `t${round}`)
  mkdirSync(directory)
  const testbed = new Testbed({
    folder: directory,
    prefix: `nqt-${process.env.NETQ_TEST_RUN ?? 'faults'}-${process.pid}-${round}-`,
    programs,
    product,
    agents: { kind: 'agent', count: AGENTS, changesPerSecond: CHANGES_PER_SECOND },
    devices,
    pages: true,
  })
  if (!testbed.clocks)
    summary.print('no clock jumps: this system has no libfaketime (Debian: apt-get install libfaketime)')
  try {
    await testbed.start()
    const checker = new RoundChecker(testbed)
    await checker.waitForProgress(1, 20_000)
    const watch = new OperatorWatch(testbed, checker, summary.tally)
    const receiverWatch = new ReceiverWatch(testbed, summary.tally)
    return { testbed, checker, watch, receiverWatch, liveness: new LivenessChecker(testbed) }
  } catch (error) {
    await testbed.end(join(folder, `round-${round}`))
    throw error
  }
}

/** @param saveTo directory in which to save journals, logs and data for inspection */
async function close({ testbed, liveness, watch }: Session, saveTo?: string): Promise<void> {
  liveness.stop()
  await watch.stop()
  await testbed.end(saveTo)
  rmSync(testbed.cluster.folder, { recursive: true, force: true })
}

const options = parseOptions(process.argv.slice(2))
if (typeof options === 'string') throw new Error(options)
process.exitCode = await main(options)
process.exit()
