import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findLeftovers, killProcesses, removeFolder } from '../../scripts/leftovers.mjs'
import { isOurs, listNamespaces, removeNamespace } from './namespaces.ts'

/** The queue of admission.ts, in the run's temporary directory. */
export const TICKET_DIRECTORY = 'tickets'

/**
 * Fails the run if a test leaks a process, a temporary file or a network namespace, and removes the leak.
 * NETQ_TEST_RUN (six letters or digits) and a private TMPDIR separate this run from others on the machine.
 * Tests name their namespaces `nqt-${NETQ_TEST_RUN}-...`. reaper.ts cleans up after an interrupted run.
 */
export default function setup(): () => Promise<void> {
  const outer = { TMPDIR: process.env.TMPDIR, NETQ_TEST_RUN: process.env.NETQ_TEST_RUN }
  // Short, because unix socket paths are limited to 107 bytes.
  const folder = mkdtempSync(join(tmpdir(), 'nqt-'))
  const run = folder.slice(-6)
  const reaper = startReaper(run, folder)
  process.env.TMPDIR = folder
  process.env.NETQ_TEST_RUN = run
  const namespacesBefore = listNamespaces()

  return async () => {
    const processes = await settled(() => findLeftovers(`NETQ_TEST_RUN=${run}`, folder))
    killProcesses(processes)
    const files = readdirSync(folder).filter((name) => name !== TICKET_DIRECTORY)
    removeFolder(folder)
    const left = listNamespaces().filter((name) => !namespacesBefore.includes(name) && mayBeOurs(name, run))
    for (const name of left) if (isOurs(name, run)) removeNamespace(name)
    // While the reaper is unreferenced, Vitest may exit here before the leaks are reported.
    reaper.ref()
    reaper.stdin?.end(String(process.pid))
    if (reaper.exitCode === null) await once(reaper, 'exit')
    process.env.TMPDIR = outer.TMPDIR
    process.env.NETQ_TEST_RUN = outer.NETQ_TEST_RUN
    if (outer.TMPDIR === undefined) delete process.env.TMPDIR
    if (outer.NETQ_TEST_RUN === undefined) delete process.env.NETQ_TEST_RUN

    const lines = [
      ...processes.map(({ pid, command }) => `process ${pid}: ${command}`),
      ...files.map((name) => `file in the temporary folder: ${name}`),
      ...left.map((name) => `network namespace: ${name}`),
    ]
    if (lines.length > 0) throw new Error(`The tests left this behind:\n${lines.join('\n')}`)
  }
}

/** Polls for up to two seconds until the list is empty, because stopped processes need a moment to exit. */
async function settled<T>(look: () => T[]): Promise<T[]> {
  const end = Date.now() + 2000
  for (;;) {
    const found = look()
    if (found.length === 0 || Date.now() > end) return found
    await new Promise((resolve) => setTimeout(resolve, 50))
  }
}

/** Detached, because Ctrl-C signals the whole foreground group. Its input closes when this process exits. */
function startReaper(run: string, folder: string): ChildProcess {
  const program = join(import.meta.dirname, 'reaper.ts')
  const reaper = spawn(process.execPath, [program, run, folder], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  reaper.unref()
  return reaper
}

/** A new `nqt-` namespace counts as ours unless it contains another run's name. */
const mayBeOurs = (name: string, run: string) =>
  isOurs(name, run) || (name.startsWith('nqt-') && !/^nqt-[0-9A-Za-z]{6}(-|$)/.test(name))
