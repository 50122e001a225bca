import type { WriteStream } from 'node:tty'
import { colorize } from '../../base/text/format/color.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { wrapText } from '../../base/text/format/wrap.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { CommandIo } from './io.ts'

/** A run that takes longer than this is flagged on the screen. */
const SLOW_RESPONSE_MS = 2000
/** ANSI sequences that enter the alternate screen and hide the cursor, and that undo this. */
const ENTER_ALT_SCREEN = '\x1b[?1049h\x1b[?25l'
const LEAVE_ALT_SCREEN = '\x1b[?25h\x1b[?1049l'
const HOME = '\x1b[H'
const CLEAR_LINE = '\x1b[K'
const CLEAR_BELOW = '\x1b[J'

interface RunOutput {
  readonly text: string
  readonly status: number
  /** Completion time, from `performance.now()`. */
  readonly at: number
}

/**
 * Repeats a command until Ctrl-C. On a terminal the output is redrawn in place; otherwise it is appended. If
 * a run fails, the last good output stays on the screen, below its age and the error.
 * @param intervalMs pause between the end of one run and the start of the next
 * @returns the exit status of the last run
 */
export async function watchCommand(
  title: string,
  intervalMs: number,
  run: (io: CommandIo) => Promise<number>,
  io: CommandIo,
): Promise<number> {
  const { stdout } = process
  const isTerminal = stdout.isTTY === true
  const { promise: interrupted, resolve: wake } = Promise.withResolvers<void>()
  let stopped = false
  const stop = () => {
    stopped = true
    wake()
  }
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  for (const signal of signals) process.on(signal, stop)

  let lastGood: RunOutput | undefined
  let last: RunOutput = { text: '', status: EXIT_STATUS.success, at: performance.now() }
  let startedAt = 0
  const draw = () => {
    if (isTerminal && !stopped) stdout.write(renderScreen({ title, lastGood, last, startedAt }, stdout))
  }
  const redrawTimer = setInterval(() => {
    if (startedAt > 0 && performance.now() - startedAt > SLOW_RESPONSE_MS) draw()
  }, 1000)
  if (isTerminal) stdout.write(ENTER_ALT_SCREEN)
  try {
    while (!stopped) {
      startedAt = performance.now()
      const output = await Promise.race([captureOutput(run), interrupted])
      startedAt = 0
      if (!output) break
      last = output
      if (output.status !== EXIT_STATUS.failed) lastGood = output
      if (isTerminal) draw()
      else await io.out(output.text)
      const pause = Promise.withResolvers<void>()
      const timer = setTimeout(pause.resolve, intervalMs)
      await Promise.race([pause.promise, interrupted])
      clearTimeout(timer)
    }
  } finally {
    clearInterval(redrawTimer)
    if (isTerminal) stdout.write(LEAVE_ALT_SCREEN)
    for (const signal of signals) process.off(signal, stop)
  }
  // A request still in flight would keep the process alive.
  setImmediate(() => process.exit())
  return last.status
}

async function captureOutput(run: (io: CommandIo) => Promise<number>): Promise<RunOutput> {
  const chunks: Buffer[] = []
  const collect = async (text: string | Uint8Array) => void chunks.push(Buffer.from(text))
  const status = await run({ out: collect, err: collect, confirm: async () => undefined })
  return { text: Buffer.concat(chunks).toString(), status, at: performance.now() }
}

interface WatchState {
  readonly title: string
  readonly lastGood: RunOutput | undefined
  readonly last: RunOutput
  /** Start time of the run in progress, or 0 if there is none. */
  readonly startedAt: number
}

/** Renders one frame, clipped to the terminal height with a count of the omitted lines. */
function renderScreen({ title, lastGood, last, startedAt }: WatchState, terminal: WriteStream): string {
  const { columns, rows } = terminal
  const now = performance.now()
  const failed = last.status === EXIT_STATUS.failed
  const isSlow = startedAt > 0 && now - startedAt > SLOW_RESPONSE_MS
  const slowNotice = isSlow ? `no response for ${formatAge(now - startedAt)}` : undefined
  const problem = slowNotice ?? (failed ? last.text.trim() : undefined)
  const staleNotice =
    lastGood && problem !== undefined
      ? `OLD: last updated ${formatAge(now - lastGood.at)} ago; latest attempt: ${problem}\n`
      : ''
  const body = lastGood ? staleNotice + lastGood.text : last.text || `${problem ?? ''}\n`
  const header = `${title}    ${formatIsoSeconds(Date.now())}    Ctrl-C to exit\n\n`
  const text = wrapText(header + body, columns).trimEnd()
  const lines = (terminal.hasColors() ? colorize(text) : text).split('\n')
  const overflow = lines.length - rows
  const visible = overflow > 0 ? [...lines.slice(0, rows - 1), `... and ${overflow + 1} more lines`] : lines
  return `${HOME}${visible.map((line) => `${line}${CLEAR_LINE}`).join('\n')}${CLEAR_BELOW}`
}
