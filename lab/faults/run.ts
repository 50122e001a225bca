import { mkdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { errorMessage } from '../../src/platform/log.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { RoundChecker } from './checkers/checker.ts'
import { LivenessChecker } from './checkers/liveness.ts'
import { attackFaults } from './kinds/attackers.ts'
import { listFaults } from './kinds/index.ts'
import { pollerFaults } from './kinds/pollers.ts'
import { type FaultRunOptions, parseOptions } from './options.ts'
import { planRound } from './plan.ts'
import { runRound } from './round.ts'
import { RunSummary } from './summary.ts'
import { Testbed } from './testbed/testbed.ts'

const AGENTS = 5
const CHANGES_PER_SECOND = 25
/** This file runs as dist/fault-run.js, copied into the run's directory by lab/faults/main.ts. */
const programs = import.meta.dirname
const folder = dirname(programs)

/** The testbed of the previous round if it is reusable. */
type Session = { testbed: Testbed; checker: RoundChecker; liveness: LivenessChecker } | undefined

async function main(options: FaultRunOptions): Promise<number> {
  const { seed, devices } = options
  const summary = new RunSummary(options)
  const interrupted = waitForStopSignal()
  let stopped = false
  void interrupted.then(() => {
    stopped = true
  })
  const end = Date.now() + options.minutes * 60_000
  let session: Session
  const last = options.round + options.rounds - 1
  for (let round = options.round; round <= last && Date.now() < end && !stopped; round++) {
    const print = (line: string) => summary.print(round, line)
    try {
      session ??= await openTestbed(round, devices, print)
      const faults = [
        ...listFaults(session.testbed.clocks !== undefined),
        ...(devices > 0 ? pollerFaults : []),
      ]
      const plan = planRound(seed, round, faults, attackFaults)
      const run = runRound({ ...session, faults: [...faults, ...attackFaults], print }, plan)
      const result = await Promise.race([run, interrupted])
      if (!result) break
      if (summary.add(round, result)) continue
    } catch (error) {
      summary.recordAborted(round, errorMessage(error))
    }
    if (session) await close(session, join(folder, `round-${round}`))
    session = undefined
  }
  if (session) await close(session)
  return summary.end(folder)
}

/** Starts a new cluster with pushing agents. */
async function openTestbed(
  round: number,
  devices: number,
  print: (line: string) => void,
): Promise<NonNullable<Session>> {
  const directory = join(folder, 'field')
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory)
  const testbed = new Testbed({
    folder: directory,
    prefix: `nqt-${process.env.NETQ_TEST_RUN ?? 'faults'}-${process.pid}-${round}-`,
    programs,
    agents: { kind: 'agent', count: AGENTS, changesPerSecond: CHANGES_PER_SECOND },
    devices,
  })
  if (!testbed.clocks)
    print('no clock jumps: this system has no libfaketime (Debian: apt-get install libfaketime)')
  try {
    await testbed.start()
    const checker = new RoundChecker(testbed)
    await checker.waitForProgress(1, 20_000)
    return { testbed, checker, liveness: new LivenessChecker(testbed) }
  } catch (error) {
    await testbed.end(join(folder, `round-${round}`))
    throw error
  }
}

/** @param saveTo directory in which to save journals, logs and data for inspection */
async function close({ testbed, liveness }: NonNullable<Session>, saveTo?: string): Promise<void> {
  liveness.stop()
  await testbed.end(saveTo)
  rmSync(join(folder, 'field'), { recursive: true, force: true })
}

const options = parseOptions(process.argv.slice(2))
if (typeof options === 'string') throw new Error(options)
process.exitCode = await main(options)
process.exit()
