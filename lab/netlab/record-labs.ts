import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { errorMessage } from '../../src/base/platform/log.ts'
import { IS_IN_GUEST } from '../random/guest/environment.ts'
import { runInGuest } from '../random/guest/run-in-guest.ts'
import { surveyLab } from './generated-lab.ts'
import { readRecording, toRecordingPath, writeRecording } from './lab-recording.ts'

const GUEST_SETUP_SCRIPT = `modprobe dummy numdummies=0
modprobe -a macvlan mpls_router mpls_iptunnel || :`

interface RecordingRun {
  readonly checkout: string
  readonly directory: string
  readonly out: string
  readonly jobs: number
  readonly keepsOrder: boolean
  readonly signal: AbortSignal
  print(line: string): void
}

/** Records the labs that `out` lacks. Those that need the lab's own kernel share one boot of it. */
export async function recordLabs(names: readonly string[], run: RecordingRun): Promise<void> {
  const { directory, out, jobs, signal } = run
  const labs = names
    .filter((name) => !existsSync(toRecordingPath(out, name)))
    .flatMap((name) => {
      try {
        return { name, ...surveyLab(join(directory, name)) }
      } catch (error) {
        writeRecording(out, { name, problem: errorMessage(error), notes: [], statedPingCount: 0, trials: [] })
        return []
      }
    })
  if (!run.keepsOrder) labs.sort((a, b) => a.nodeCount - b.nodeCount)
  const listNames = (isForGuest: boolean) =>
    labs.flatMap(({ name, needsOwnKernel }) => ((needsOwnKernel && !IS_IN_GUEST) === isForGuest ? name : []))
  const queue = listNames(false).values()
  const work = async () => {
    for (const name of queue) if (!signal.aborted) await recordLab(name, run)
  }
  await Promise.all([recordInGuest(listNames(true), run), ...Array.from({ length: jobs }, work)])
}

async function recordInGuest(names: readonly string[], run: RecordingRun): Promise<void> {
  if (names.length === 0) return
  const { directory, out, jobs, print } = run
  const args = [directory, ...names, `--out=${out}`, `--jobs=${Math.ceil(jobs / 2)}`]
  await runInGuest({ bundle: 'netlab.js', args, inputs: [directory], setup: GUEST_SETUP_SCRIPT }, run).catch(
    (error: unknown) => print(`The labs for User-mode Linux cannot run: ${errorMessage(error)}.`),
  )
}

async function recordLab(
  name: string,
  { checkout, directory, out, signal, print }: RecordingRun,
): Promise<void> {
  const program = [process.execPath, join(checkout, 'dist/netlab-record.js'), join(directory, name), out]
  const child = spawn('unshare', ['--net', '--mount', ...program], {
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  const stop = () => child.kill()
  signal.addEventListener('abort', stop)
  await once(child, 'exit')
  signal.removeEventListener('abort', stop)
  const path = toRecordingPath(out, name)
  print(`${name}: ${existsSync(path) ? (readRecording(path).problem ?? 'recorded') : 'not recorded'}`)
}
