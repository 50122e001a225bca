import { errorMessage } from '../../base/platform/log.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import type { DeviceSession, PollResult, PollScope, TableReading } from '../../collect/driver.ts'
import type { CommandOutputs, ShowCommand, TableParser, Vendor } from '../../collect/vendors/vendor.ts'
import type { CommandAnswer, CommandRunner } from './runner.ts'
import { quoteDeviceError } from './transport.ts'

/** An operator may enable a feature at any time, but each attempt is an error in the device's log. */
const UNSUPPORTED_RECHECK_MS = 15 * 60_000
/** A command that used to work may be missing only while the device starts. */
const WITHDRAWN_RECHECK_MS = 60_000
const MAX_REASON_CHARS = 100
/** Masking and parsing a text block the polls of all devices. */
const MAX_TEXT_LINES = 200_000

interface CommandState {
  /** The index of the form that the device last accepted. */
  form: number
  /** Without its output. Undefined until the command has been sent. */
  answer?: CommandAnswer
  /** Decoded and masked. It is kept through a failure for the tables of the other scope. */
  lastOutput?: unknown
  hasAnswered?: boolean
  /** In performance.now() time. */
  sentAt: number
}

/** Reads a device with a vendor's commands and parsers. A command that fails costs only its tables. */
export class CommandSession implements DeviceSession {
  private readonly vendor: Vendor
  private readonly runner: CommandRunner
  private readonly states: ReadonlyMap<string, CommandState>

  constructor(vendor: Vendor, runner: CommandRunner) {
    this.vendor = vendor
    this.runner = runner
    this.states = new Map(Object.keys(vendor.commands).map((id) => [id, { form: 0, sentAt: 0 }]))
  }

  async poll(scope: PollScope, signal: AbortSignal): Promise<PollResult> {
    const parsers = this.vendor.tables.filter(({ needs }) => this.getScope(needs[0]) === scope)
    // A table's first rows must be final, so its inputs of the other scope are fetched with it.
    const inputs = new Set(parsers.flatMap(({ needs, uses = [] }) => [...needs, ...uses]))
    await this.fetch(this.listDue(scope, inputs), signal)
    const outputs = Object.fromEntries([...this.states].map(([id, { lastOutput }]) => [id, lastOutput]))
    const tables = new Map(parsers.map((parser) => [parser.table, this.read(parser, outputs, scope)]))
    const result = { ...this.parseSystem(outputs, scope), tables }
    this.releaseOutputs(scope)
    return result
  }

  close(): void {
    this.runner.close()
  }

  private getScope(id: string): PollScope {
    return this.vendor.commands[id]!.scope
  }

  private listDue(scope: PollScope, inputs: ReadonlySet<string>): string[] {
    const ids = [...this.states.keys()]
    const due = ids.filter((id) => {
      const { answer, sentAt, hasAnswered } = this.states.get(id)!
      if (this.getScope(id) !== scope) return !answer && inputs.has(id)
      const recheckMs = hasAnswered ? WITHDRAWN_RECHECK_MS : UNSUPPORTED_RECHECK_MS
      return answer?.state !== 'unsupported' || performance.now() - sentAt > recheckMs
    })
    // A poll that sent nothing would make a dead device look reachable.
    return due.length > 0 ? due : ids.filter((id) => this.getScope(id) === scope).slice(0, 1)
  }

  /** Sends the commands, and then the next form of each that the device lacks. */
  private async fetch(ids: readonly string[], signal: AbortSignal): Promise<void> {
    // Both scopes may be sending one command, so each call keeps its own place among the forms.
    let pending = ids.map((id) => ({ id, firstForm: this.states.get(id)!.form }))
    for (let attempt = 0; pending.length > 0; attempt++) {
      const round = pending.map(({ id, firstForm }) => {
        const { forms } = this.vendor.commands[id]!
        const form = (firstForm + attempt) % forms.length
        return { id, firstForm, form, command: forms[form]!, isLast: attempt === forms.length - 1 }
      })
      const commands = round.map(({ command }) => command)
      const answers = await this.runner.run(commands, signal)
      pending = []
      for (const [i, { id, firstForm, form, command, isLast }] of round.entries()) {
        const answer = decodeAnswer(this.vendor, command, answers[i]!)
        if (answer.state === 'unsupported' && !isLast) pending.push({ id, firstForm })
        else this.record(this.states.get(id)!, form, answer)
      }
    }
  }

  private record(state: CommandState, form: number, answer: CommandAnswer): void {
    const isAnswered = answer.state === 'answered'
    // After an upgrade, the preferred form comes first again.
    state.form = answer.state === 'unsupported' ? 0 : form
    state.sentAt = performance.now()
    state.answer = isAnswered ? { state: 'answered', output: undefined } : answer
    if (answer.state !== 'failed') state.lastOutput = isAnswered ? answer.output : undefined
    state.hasAnswered ||= isAnswered
  }

  private read(parser: TableParser<string>, outputs: CommandOutputs<string>, scope: PollScope): TableReading {
    const { needs, uses = [] } = parser
    if (needs.some((id) => this.states.get(id)!.answer?.state === 'unsupported'))
      return { state: 'not-provided' }
    for (const id of [...needs, ...uses.filter((one) => this.states.get(one)!.hasAnswered)]) {
      const { answer, lastOutput } = this.states.get(id)!
      const hasFallback = this.getScope(id) !== scope && lastOutput !== undefined
      if (answer?.state === 'failed' && !hasFallback) return { state: 'unreadable', reason: answer.reason }
    }
    try {
      const parsed = parser.parse(outputs)
      return parsed ? { state: 'read', ...parsed } : { state: 'not-provided' }
    } catch (error) {
      const detail = truncatePrintable(errorMessage(error), MAX_REASON_CHARS)
      return { state: 'unreadable', reason: `its output has an unknown form (${detail})` }
    }
  }

  /** Old counters must not be sent as a new sample. */
  private parseSystem(outputs: CommandOutputs<string>, scope: PollScope): Omit<PollResult, 'tables'> {
    const current = Object.entries(outputs).filter(
      ([id]) => this.states.get(id)!.answer?.state === 'answered',
    )
    try {
      return this.vendor.parseSystem(Object.fromEntries(current), scope)
    } catch {
      return {}
    }
  }

  /** Decoded routes take megabytes, so only what the other scope reads is kept until the next poll. */
  private releaseOutputs(scope: PollScope): void {
    const shared = this.vendor.tables
      .filter(({ needs }) => this.getScope(needs[0]) !== scope)
      .flatMap(({ needs, uses = [] }) => [...needs, ...uses])
    for (const [id, state] of this.states)
      if (this.getScope(id) === scope && !shared.includes(id)) state.lastOutput = undefined
  }
}

/** Turns an error message into a failure, masks text, and decodes JSON. */
function decodeAnswer(vendor: Vendor, command: ShowCommand, answer: CommandAnswer): CommandAnswer {
  if (answer.state !== 'answered' || typeof answer.output !== 'string') return answer
  const { output } = answer
  const error = vendor.classifyError?.(output)
  if (error === 'unsupported') return { state: 'unsupported' }
  const fail = (detail: string): CommandAnswer => ({ state: 'failed', reason: `${command.text}: ${detail}` })
  if (error) return fail(quoteDeviceError({ vendor }, output))
  if (command.format === 'text' && output.split('\n', MAX_TEXT_LINES + 1).length > MAX_TEXT_LINES)
    return fail(`the answer exceeds ${MAX_TEXT_LINES} lines`)
  if (command.format === 'text') return { state: 'answered', output: vendor.maskSecrets(output) }
  try {
    return { state: 'answered', output: (vendor.decodeJson ?? JSON.parse)(output) }
  } catch {
    // The parser's message quotes the output, which may hold a secret.
    return fail('the answer is not valid JSON')
  }
}
