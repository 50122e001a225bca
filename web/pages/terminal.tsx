import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { colorize } from '../../src/base/text/format/color.ts'
import { wrapText } from '../../src/base/text/format/wrap.ts'
import { EXIT_STATUS } from '../../src/protocol/messages/exit-status.ts'
import { WarningBanner } from '../components/common.tsx'
import { fetchCompletions, runConsoleCommand } from '../lib/command-client.ts'
import { useLocation } from '../lib/router.ts'
import { joinShellWords, splitShellWords, UNCLOSED_QUOTE_MESSAGE } from '../lib/shell-words.ts'

/** One command line and its output. */
interface Entry {
  readonly line: string
  readonly output: readonly OutputChunk[]
  /** Undefined while the command is running. */
  readonly exit?: number
}

/** A run of text from standard output or standard error. */
interface OutputChunk {
  readonly isError: boolean
  readonly text: string
}

/** Longer output is truncated; the Tables page handles large results. */
const MAX_OUTPUT_CHARS = 500_000
const TRUNCATION_NOTICE = '... output truncated. Use the Tables page to view and search the full result.\n'

/** Survives navigation but is never persisted, because command lines may contain secrets. */
const scrollback: { entries: readonly Entry[]; lines: string[] } = { entries: [], lines: [] }

/** A terminal that runs only `netq` commands, with the permissions of the logged-in user. */
export function TerminalPage() {
  const { around } = useLocation()
  const [entries, setEntries] = useState(() => scrollback.entries.map(markInterrupted))
  const [line, setLine] = useState('')
  const [candidates, setCandidates] = useState<readonly string[]>([])
  /** Position in the command history. One past the end is the line being typed. */
  const historyIndex = useRef(scrollback.lines.length)
  const input = useRef<HTMLInputElement>(null)
  const screen = useRef<HTMLDivElement>(null)
  const abortController = useRef<AbortController | null>(null)
  scrollback.entries = entries
  const isBusy = entries.some(({ exit }) => exit === undefined)
  useEffect(() => {
    input.current?.scrollIntoView({ block: 'nearest' })
  }, [entries, candidates])
  useEffect(() => () => abortController.current?.abort(), [])
  const [columns, setColumns] = useState(0)
  useEffect(() => {
    const measure = () => setColumns(measureColumns(screen.current!))
    measure()
    addEventListener('resize', measure)
    return () => removeEventListener('resize', measure)
  }, [])

  const updateLast = (change: (entry: Entry) => Entry) =>
    setEntries((previous) => [...previous.slice(0, -1), change(previous.at(-1)!)])
  const submit = async () => {
    const typed = line.trim()
    setCandidates([])
    setLine('')
    if (typed === '') return
    scrollback.lines = [...scrollback.lines.filter((item) => item !== typed), typed]
    historyIndex.current = scrollback.lines.length
    const words = splitShellWords(typed)
    setEntries((previous) => [...previous, { line: typed, output: [] }])
    if (!words)
      return updateLast((entry) => ({
        ...appendOutput(entry, UNCLOSED_QUOTE_MESSAGE),
        exit: EXIT_STATUS.failed,
      }))
    abortController.current = new AbortController()
    const exit = await runConsoleCommand(
      words[0] === 'netq' ? words.slice(1) : words,
      (chunk) =>
        updateLast((entry) =>
          'out' in chunk ? appendOutput(entry, chunk.out, false) : appendOutput(entry, chunk.err),
        ),
      abortController.current.signal,
    ).catch((error: Error) => {
      updateLast((entry) =>
        appendOutput(entry, abortController.current?.signal.aborted ? '^C' : error.message),
      )
      return EXIT_STATUS.indeterminate
    })
    updateLast((entry) => ({ ...entry, exit }))
  }
  const complete = async () => {
    const words = splitShellWords(line)
    if (!words) return
    const typed = /\s$/.test(line) || words.length === 0 ? '' : words.pop()!
    const preceding = words[0] === 'netq' ? words.slice(1) : words
    const completions = await fetchCompletions([...preceding, typed])
    const prefix = completions.reduce(commonPrefix, completions[0] ?? typed)
    const isUnique = completions.length === 1
    if (isUnique || prefix.length > typed.length) setLine(buildLine(words, prefix) + (isUnique ? ' ' : ''))
    setCandidates(isUnique ? [] : completions)
  }
  const recallHistory = (step: number) => {
    historyIndex.current = Math.min(scrollback.lines.length, Math.max(0, historyIndex.current + step))
    setLine(scrollback.lines[historyIndex.current] ?? '')
  }
  const handleKey = (event: KeyboardEvent) => {
    const isCopying = String(getSelection()) !== ''
    const keys: Readonly<Record<string, (() => void) | false>> = {
      // On an empty line, Tab moves the focus as usual, so that the terminal is not a keyboard trap.
      Tab: line !== '' && !event.shiftKey && complete,
      ArrowUp: () => recallHistory(-1),
      ArrowDown: () => recallHistory(1),
      'Ctrl c': !isCopying && (() => (isBusy ? abortController.current?.abort() : setLine(''))),
      'Ctrl l': () => setEntries(isBusy ? entries.slice(-1) : []),
    }
    const handler = keys[event.ctrlKey ? `Ctrl ${event.key}` : event.key]
    if (!handler) return
    event.preventDefault()
    handler()
  }
  return (
    <>
      <div class="title">
        <h1>Terminal</h1>
        <span class="muted">Runs netq commands with your permissions on this server</span>
      </div>
      {around !== undefined && (
        <WarningBanner
          messages={[`Commands show current data. To query the selected time, append: around ${around}`]}
        />
      )}
      {/* biome-ignore lint/a11y/noStaticElementInteractions lint/a11y/useKeyWithClickEvents: a click only focuses the input */}
      <div
        class="terminal"
        ref={screen}
        onClick={() => String(getSelection()) === '' && input.current?.focus()}
      >
        <div role="log" aria-label="Output" aria-busy={isBusy}>
          {entries.length === 0 && (
            <p class="muted">
              Type <code>show agents</code> or <code>help</code>. Press Tab to complete, Up or Down for
              command history, and Ctrl-C to cancel.
            </p>
          )}
          {entries.map((entry, i) => (
            <EntryView key={i} entry={entry} columns={columns} />
          ))}
        </div>
        <form
          onSubmit={(event) => {
            event.preventDefault()
            if (!isBusy) submit()
          }}
        >
          <label for="line">netq</label>
          <input
            id="line"
            ref={input}
            value={line}
            onInput={(event) => setLine(event.currentTarget.value)}
            onKeyDown={handleKey}
            autocapitalize="none"
            autocomplete="off"
            autocorrect="off"
            spellcheck={false}
            enterkeyhint="send"
          />
        </form>
        {candidates.length > 0 && (
          <ul class="candidates" aria-label="Completions">
            {candidates.map((word) => (
              <li key={word}>
                <button
                  type="button"
                  onClick={() => {
                    const words = splitShellWords(line) ?? []
                    if (!/\s$/.test(line)) words.pop()
                    setLine(`${buildLine(words, word)} `)
                    setCandidates([])
                    input.current?.focus()
                  }}
                >
                  {word}
                </button>
              </li>
            ))}
          </ul>
        )}
      </div>
    </>
  )
}

function EntryView({
  entry: { line, output, exit },
  columns,
}: {
  readonly entry: Entry
  readonly columns: number
}) {
  const text = useMemo(
    () => output.map((item) => colorize(wrapText(item.text, columns))).join(''),
    [output, columns],
  )
  return (
    <>
      <p class="command-line">
        <span>netq</span> {line.replace(/^netq /, '')}
      </p>
      <pre>
        {text.split('\x1b[').map((part, i) => {
          const [, color = '', rest = part] = (i > 0 && /^(\d+)m(.*)$/s.exec(part)) || []
          return color === '' || color === '0' ? rest : <b class={`color-${color}`}>{rest}</b>
        })}
      </pre>
      {exit !== undefined && exit !== EXIT_STATUS.success && <p class="muted">exit status {exit}</p>}
    </>
  )
}

/** Leaving the page aborts a running command. */
const markInterrupted = (entry: Entry): Entry =>
  entry.exit === undefined ? { ...appendOutput(entry, '^C'), exit: EXIT_STATUS.indeterminate } : entry

function appendOutput(entry: Entry, text: string, isError = true): Entry {
  const last = entry.output.at(-1)
  if (!last || last.isError !== isError) return { ...entry, output: [...entry.output, { isError, text }] }
  if (last.text.length > MAX_OUTPUT_CHARS) return entry
  const combined = last.text + text
  const shown =
    combined.length > MAX_OUTPUT_CHARS
      ? `${combined.slice(0, combined.lastIndexOf('\n', MAX_OUTPUT_CHARS) + 1)}${TRUNCATION_NOTICE}`
      : combined
  return { ...entry, output: [...entry.output.slice(0, -1), { isError, text: shown }] }
}

const buildLine = (words: readonly string[], lastWord: string) => joinShellWords([...words, lastWord])

function commonPrefix(a: string, b: string): string {
  let end = 0
  while (end < a.length && a[end] === b[end]) end++
  return a.slice(0, end)
}

/** Returns the number of characters that fit on a line. */
function measureColumns(screen: HTMLElement): number {
  const probe = document.createElement('pre')
  probe.textContent = 'm'.repeat(100)
  probe.className = 'probe'
  screen.append(probe)
  const charWidth = probe.getBoundingClientRect().width / 100
  probe.remove()
  const { paddingLeft, paddingRight } = getComputedStyle(screen)
  const availableWidth = screen.clientWidth - Number.parseFloat(paddingLeft) - Number.parseFloat(paddingRight)
  return Math.floor(availableWidth / charWidth)
}
