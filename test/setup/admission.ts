/**
 * Holds a cluster or system file back while two others run and the CPU is busy. A third cluster would then
 * slow the whole run, and starve the others into failovers.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll } from 'vitest'
import { TICKET_DIRECTORY } from './leaks.ts'

const ALWAYS_ADMITTED_FILES = 2
/**
 * A further file starts once the others have left this many cores unused for a whole window. A cluster at
 * rest takes a sixth of a slow core, and one that forms takes a whole one for some seconds.
 */
const MIN_SPARE_CORES = 0.5
const WINDOW_MS = 3000
const POLL_INTERVAL_MS = 200

const directory = join(tmpdir(), TICKET_DIRECTORY)
const toPid = (ticket: string) => Number(ticket.split('-')[1])
/** Sorts by the time of arrival. */
const ownTicket = `${String(process.hrtime.bigint()).padStart(20, '0')}-${process.pid}`

/** A file that fails to load keeps its ticket, but its worker then exits or takes a new one. */
function countFilesAhead(): number {
  const latest = new Map(
    readdirSync(directory)
      .sort()
      .map((ticket) => [toPid(ticket), ticket]),
  )
  return [...latest].filter(([pid, ticket]) => ticket < ownTicket && existsSync(`/proc/${pid}`)).length
}

/** The time of a background run is spare, too. Its work is needed to fill the shorter lulls of all stages. */
const readSpareMs = () => cpus().reduce((sum, { times }) => sum + times.idle + times.nice, 0)

async function waitForAdmission(): Promise<void> {
  const samples: number[] = []
  while (countFilesAhead() >= ALWAYS_ADMITTED_FILES) {
    const spareMs = readSpareMs()
    const isWindowFull = samples.push(spareMs) > WINDOW_MS / POLL_INTERVAL_MS
    if (isWindowFull && spareMs - samples.shift()! >= MIN_SPARE_CORES * WINDOW_MS) return
    await delay(POLL_INTERVAL_MS)
  }
}

mkdirSync(directory, { recursive: true })
writeFileSync(join(directory, ownTicket), '')
afterAll(() => rmSync(join(directory, ownTicket)))
await waitForAdmission()
