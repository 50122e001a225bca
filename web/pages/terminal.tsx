import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { EXIT } from '../../src/model/messages/exit.ts'
import { colorize } from '../../src/text/format/color.ts'
import { wrapText } from '../../src/text/format/wrap.ts'
import { Notes } from '../components/common.tsx'
import { candidatesFor, carryOut } from '../lib/command.ts'
import { useAddress } from '../lib/router.ts'
import { asLine, OPEN_QUOTE, wordsOf } from '../lib/shell-words.ts'

/** What was typed, and what came of it. */
interface Entry {
  readonly line: string
  readonly said: readonly Said[]
  /** Undefined: it goes on. */
  readonly exit?: number
}

/** A piece of the standard output, or of the standard error. */
interface Said {
  readonly isError: boolean
  readonly text: string
}

/** More of an answer is not shown, in letters: the tables of the page Network are for that. */
const MOST = 500_000
const TOO_MUCH = '... and more. The page Network has all of it, with a search.\n'

/** It stays while other pages are looked at, and is gone with the tab: lines may hold secrets. */
const kept: { entries: readonly Entry[]; lines: string[] } = { entries: [], lines: [] }

/** `netq` and nothing else, with the rights of who is logged in. */
export function Terminal() {
  const { around } = useAddress()
  const [entries, setEntries] = useState(() => kept.entries.map(left))
  const [line, setLine] = useState('')
  const [candidates, setCandidates] = useState<readonly string[]>([])
  /** Which of the lines before is shown: one behind the last is the line that is being typed. */
  const at = useRef(kept.lines.length)
  const input = useRef<HTMLInputElement>(null)
  const screen = useRef<HTMLDivElement>(null)
  const stopping = useRef<AbortController | null>(null)
  kept.entries = entries
  const isBusy = entries.some(({ exit }) => exit === undefined)
  useEffect(() => {
    input.current?.scrollIntoView({ block: 'nearest' })
  }, [entries, candidates])
  useEffect(() => () => stopping.current?.abort(), [])
  const [columns, setColumns] = useState(0)
  useEffect(() => {
    const measure = () => setColumns(columnsOf(screen.current!))
    measure()
    addEventListener('resize', measure)
    return () => removeEventListener('resize', measure)
  }, [])

  const last = (change: (entry: Entry) => Entry) =>
    setEntries((before) => [...before.slice(0, -1), change(before.at(-1)!)])
  const enter = async () => {
    const typed = line.trim()
    setCandidates([])
    setLine('')
    if (typed === '') return
    kept.lines = [...kept.lines.filter((one) => one !== typed), typed]
    at.current = kept.lines.length
    const words = wordsOf(typed)
    setEntries((before) => [...before, { line: typed, said: [] }])
    if (!words) return last((entry) => ({ ...withText(entry, OPEN_QUOTE), exit: EXIT.failed }))
    stopping.current = new AbortController()
    const exit = await carryOut(
      words[0] === 'netq' ? words.slice(1) : words,
      (said) =>
        last((entry) => ('out' in said ? withText(entry, said.out, false) : withText(entry, said.err))),
      stopping.current.signal,
    ).catch((refusal: Error) => {
      last((entry) => withText(entry, stopping.current?.signal.aborted ? '^C' : refusal.message))
      return EXIT.indeterminate
    })
    last((entry) => ({ ...entry, exit }))
  }
  const complete = async () => {
    const words = wordsOf(line)
    if (!words) return
    const typed = /\s$/.test(line) || words.length === 0 ? '' : words.pop()!
    const before = words[0] === 'netq' ? words.slice(1) : words
    const found = await candidatesFor([...before, typed])
    const common = found.reduce(commonStart, found[0] ?? typed)
    const isOne = found.length === 1
    if (isOne || common.length > typed.length) setLine(lineWith(words, common) + (isOne ? ' ' : ''))
    setCandidates(isOne ? [] : found)
  }
  const recall = (step: number) => {
    at.current = Math.min(kept.lines.length, Math.max(0, at.current + step))
    setLine(kept.lines[at.current] ?? '')
  }
  const press = (event: KeyboardEvent) => {
    const isCopying = String(getSelection()) !== ''
    const keys: Readonly<Record<string, (() => void) | false>> = {
      // Without a line the key leads on, as everywhere: nobody is kept here.
      Tab: line !== '' && !event.shiftKey && complete,
      ArrowUp: () => recall(-1),
      ArrowDown: () => recall(1),
      'Ctrl c': !isCopying && (() => (isBusy ? stopping.current?.abort() : setLine(''))),
      'Ctrl l': () => setEntries(isBusy ? entries.slice(-1) : []),
    }
    const act = keys[event.ctrlKey ? `Ctrl ${event.key}` : event.key]
    if (!act) return
    event.preventDefault()
    act()
  }
  return (
    <>
      <div class="title">
        <h1>Terminal</h1>
        <span class="quiet">netq, with your rights on this server</span>
      </div>
      {around !== undefined && (
        <Notes notes={[`What you type is about now. For then, add to the line: around ${around}`]} />
      )}
      {/* biome-ignore lint/a11y/noStaticElementInteractions lint/a11y/useKeyWithClickEvents: a click beside the line leads to it */}
      <div
        class="terminal"
        ref={screen}
        onClick={() => String(getSelection()) === '' && input.current?.focus()}
      >
        <div role="log" aria-label="Answers" aria-busy={isBusy}>
          {entries.length === 0 && (
            <p class="quiet">
              Type <code>show agents</code>, or <code>help</code>. Tab completes a word, the arrows bring
              lines back, Ctrl-C gives up.
            </p>
          )}
          {entries.map((entry, i) => (
            <Answer key={i} entry={entry} columns={columns} />
          ))}
        </div>
        <form
          onSubmit={(event) => {
            event.preventDefault()
            if (!isBusy) enter()
          }}
        >
          <label for="line">netq</label>
          <input
            id="line"
            ref={input}
            value={line}
            onInput={(event) => setLine(event.currentTarget.value)}
            onKeyDown={press}
            autocapitalize="none"
            autocomplete="off"
            autocorrect="off"
            spellcheck={false}
            enterkeyhint="send"
          />
        </form>
        {candidates.length > 0 && (
          <ul class="candidates" aria-label="What may follow">
            {candidates.map((word) => (
              <li key={word}>
                <button
                  type="button"
                  onClick={() => {
                    const words = wordsOf(line) ?? []
                    if (!/\s$/.test(line)) words.pop()
                    setLine(`${lineWith(words, word)} `)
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

function Answer({
  entry: { line, said, exit },
  columns,
}: {
  readonly entry: Entry
  readonly columns: number
}) {
  const text = useMemo(
    () => said.map((one) => colorize(wrapText(one.text, columns))).join(''),
    [said, columns],
  )
  return (
    <>
      <p class="typed">
        <span>netq</span> {line.replace(/^netq /, '')}
      </p>
      <pre>
        {text.split('\x1b[').map((part, i) => {
          const [, colour = '', rest = part] = (i > 0 && /^(\d+)m(.*)$/s.exec(part)) || []
          return colour === '' || colour === '0' ? rest : <b class={`colour-${colour}`}>{rest}</b>
        })}
      </pre>
      {exit !== undefined && exit !== EXIT.success && <p class="quiet">exit status {exit}</p>}
    </>
  )
}

/** One that went on when the page was left was given up then. */
const left = (entry: Entry): Entry =>
  entry.exit === undefined ? { ...withText(entry, '^C'), exit: EXIT.indeterminate } : entry

/** The same with what was said after it. */
function withText(entry: Entry, text: string, isError = true): Entry {
  const last = entry.said.at(-1)
  if (!last || last.isError !== isError) return { ...entry, said: [...entry.said, { isError, text }] }
  if (last.text.length > MOST) return entry
  const whole = last.text + text
  const shown =
    whole.length > MOST ? `${whole.slice(0, whole.lastIndexOf('\n', MOST) + 1)}${TOO_MUCH}` : whole
  return { ...entry, said: [...entry.said.slice(0, -1), { isError, text: shown }] }
}

const lineWith = (words: readonly string[], last: string) => asLine([...words, last])

function commonStart(a: string, b: string): string {
  let end = 0
  while (end < a.length && a[end] === b[end]) end++
  return a.slice(0, end)
}

/** How many letters stand in a line. */
function columnsOf(screen: HTMLElement): number {
  const probe = document.createElement('pre')
  probe.textContent = 'm'.repeat(100)
  probe.className = 'probe'
  screen.append(probe)
  const letter = probe.getBoundingClientRect().width / 100
  probe.remove()
  const { paddingLeft, paddingRight } = getComputedStyle(screen)
  const room = screen.clientWidth - Number.parseFloat(paddingLeft) - Number.parseFloat(paddingRight)
  return Math.floor(room / letter)
}
