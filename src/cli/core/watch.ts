import { EXIT } from '../../model/messages/exit.ts'
import { colorize } from '../../text/format/color.ts'
import { formatAge } from '../../text/format/duration.ts'
import { wrapText } from '../../text/format/wrap.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import type { CommandIo } from './io.ts'

/** An answer that has not come within this is said to be late, in milliseconds. */
const SLOW_RESPONSE_MS = 2000
/** Another screen than the one that the shell is on, without a cursor; and back. */
const ENTER_ALT_SCREEN = '\x1b[?1049h\x1b[?25l'
const LEAVE_ALT_SCREEN = '\x1b[?25h\x1b[?1049l'
const [HOME, CLEAR_LINE, CLEAR_BELOW] = ['\x1b[H', '\x1b[K', '\x1b[J']

interface RunOutput {
  readonly text: string
  readonly status: number
  /** performance.now() */
  readonly at: number
}

/**
 * Runs a command again and again until Ctrl-C, and shows its last answer: on a terminal in place, elsewhere
 * one after the other. A round that fails leaves the last answer on the screen, and says above it how old
 * that is and why.
 * @param everyMs from the end of one round to the begin of the next
 * @returns the exit status of the last round
 */
export async function watchCommand(
  title: string,
  everyMs: number,
  round: (io: CommandIo) => Promise<number>,
  io: CommandIo,
): Promise<number> {
  const { stdout } = process
  const drawn = stdout.isTTY === true
  let [stopped, wake] = [false, () => {}]
  const stop = () => {
    stopped = true
    wake()
  }
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  for (const signal of signals) process.on(signal, stop)
  const ended = new Promise<void>((resolve) => {
    wake = resolve
  })
  let good: RunOutput | undefined
  let last: RunOutput = { text: '', status: EXIT.success, at: performance.now() }
  let begun = 0
  const draw = () => {
    if (drawn && !stopped)
      stdout.write(renderScreen({ title, lastGood: good, last, startedAt: begun }, stdout))
  }
  const ticking = setInterval(() => {
    if (begun > 0 && performance.now() - begun > SLOW_RESPONSE_MS) draw()
  }, 1000)
  if (drawn) stdout.write(ENTER_ALT_SCREEN)
  try {
    while (!stopped) {
      begun = performance.now()
      const answer = await Promise.race([captureOutput(round), ended])
      begun = 0
      if (!answer) break
      last = answer
      if (answer.status !== EXIT.failed) good = answer
      if (drawn) draw()
      else await io.out(answer.text)
      let timer: NodeJS.Timeout | undefined
      const pause = new Promise((resolve) => {
        timer = setTimeout(resolve, everyMs)
      })
      await Promise.race([pause, ended])
      clearTimeout(timer)
    }
  } finally {
    clearInterval(ticking)
    if (drawn) stdout.write(LEAVE_ALT_SCREEN)
    for (const signal of signals) process.off(signal, stop)
  }
  // A round that still waits for its answer would keep the process.
  setImmediate(() => process.exit())
  return last.status
}

async function captureOutput(round: (io: CommandIo) => Promise<number>): Promise<RunOutput> {
  const parts: (string | Uint8Array)[] = []
  const take = async (text: string | Uint8Array) => {
    parts.push(text)
  }
  const status = await round({ out: take, err: take, confirm: async () => undefined })
  return {
    text: Buffer.concat(parts.map((part) => Buffer.from(part))).toString(),
    status,
    at: performance.now(),
  }
}

interface WatchState {
  readonly title: string
  readonly lastGood: RunOutput | undefined
  readonly last: RunOutput
  /** When the round began that is under way; 0: none is. */
  readonly startedAt: number
}

/** What is drawn: never more lines than the terminal has, and how many are left out is said. */
function renderScreen(
  { title, lastGood, last, startedAt }: WatchState,
  terminal: NodeJS.WriteStream,
): string {
  const { columns, rows } = terminal
  const now = performance.now()
  const failed = last.status === EXIT.failed
  const late =
    startedAt > 0 && now - startedAt > SLOW_RESPONSE_MS
      ? `no response for ${formatAge(now - startedAt)}`
      : undefined
  const why = late ?? (failed ? last.text.trim() : undefined)
  const old =
    lastGood && why !== undefined
      ? `OLD: last updated ${formatAge(now - lastGood.at)} ago; latest attempt: ${why}\n`
      : ''
  const shown = lastGood ? old + lastGood.text : last.text || `${why ?? ''}\n`
  const head = `${title}    ${formatIsoSeconds(Date.now())}    Ctrl-C to exit\n\n`
  const text = wrapText(head + shown, columns).trimEnd()
  const lines = (terminal.hasColors() ? colorize(text) : text).split('\n')
  const left = lines.length - rows
  const visible = left > 0 ? [...lines.slice(0, rows - 1), `... and ${left + 1} more lines`] : lines
  return `${HOME}${visible.map((line) => `${line}${CLEAR_LINE}`).join('\n')}${CLEAR_BELOW}`
}
