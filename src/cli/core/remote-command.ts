/** Sends a command to netqd or cts-auth, with fallback to other servers, and prints the response. */

import { existsSync } from 'node:fs'
import { formatServiceCommand } from '../../base/platform/daemon/container.ts'
import { formatDemoCommand } from '../../base/platform/install-location.ts'
import { resolvePaths } from '../../base/platform/paths.ts'
import { ensurePeriod } from '../../base/text/format/plurals-and-periods.ts'
import { type ParsedErrorResponse, parseErrorResponse } from '../../base/text/parse/error-response.ts'
import { EXIT_LINE_PREFIX, EXIT_NEEDS_CONFIRMATION } from '../../protocol/cluster/local-api.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { HTTP_RETRY_STATUS } from '../../protocol/messages/problem.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { CliCommand, CommandContext } from './command.ts'
import { DaemonConnectError, type DaemonResponse, postToDaemon } from './http-client.ts'
import { type CommandIo, NOT_CONFIRMED_ERROR, printCommandError } from './io.ts'
import { bindToSites } from './site-option.ts'
import { type CliTarget, formatTargetName, getTargetByName } from './target-servers.ts'
import { TruncatedResponseError } from './unix-http-client.ts'

/**
 * Avoids printing a plan twice. After confirmation the daemon is called again and repeats its plan; only
 * lines that are new or have changed are printed.
 */
class OutputDeduper {
  private readonly io: CommandIo
  private readonly decoder = new TextDecoder()
  /** All lines so far, with their terminators. */
  readonly printed: string[] = []
  private lines: string[] = []
  private partialLine = ''

  constructor(io: CommandIo) {
    this.io = io
  }

  /** Prints and records the first response. */
  readonly record: CommandIo['out'] = async (text, isPartial) => {
    this.printed.push(...this.takeLines(text, isPartial))
    await this.io.out(text, isPartial)
  }

  /** Call it before each further response. */
  rewind(): void {
    this.lines = [...this.printed]
  }

  /** Prints a further response, skipping each recorded line once. */
  readonly printUnseen: CommandIo['out'] = async (text, isPartial = false) => {
    const unseen = this.takeLines(text, isPartial).filter((line) => {
      const index = this.lines.indexOf(line)
      if (index >= 0) this.lines.splice(index, 1)
      return index < 0
    })
    this.printed.push(...unseen)
    await this.io.out(unseen.join(''), isPartial)
  }

  /** Returns the complete lines so far, with their terminators, plus the remainder at the end of the text. */
  private takeLines(text: string | Uint8Array, isPartial = false): string[] {
    this.partialLine += typeof text === 'string' ? text : this.decoder.decode(text, { stream: isPartial })
    const lines = this.partialLine.split(/(?<=\n)/)
    this.partialLine = isPartial && !lines.at(-1)!.endsWith('\n') ? lines.pop()! : ''
    return lines.filter((line) => line !== '')
  }
}

interface WithWarnings {
  readonly notes?: readonly { readonly sentence: string }[]
}

/**
 * Runs a query and parses its JSON response, for commands that process the result themselves. Warnings and
 * errors go to `io.err`.
 * @param onPartial accepts a response that lacks the answer of a site, and is called if it does
 * @returns the response, or the exit status if it is nonzero
 */
export async function fetchQueryJson<T>(
  queryName: string,
  args: QueryArguments,
  context: CommandContext,
  onPartial?: () => void,
): Promise<(T & WithWarnings) | number> {
  const { io, commands } = context
  const found = commands.find((candidate) => 'queryName' in candidate && candidate.queryName === queryName)
  const command = found && bindToSites(found, context.site)
  if (command?.handledBy !== 'netqd') throw new Error(`unknown query ${queryName}`)
  const chunks: Buffer[] = []
  const out = async (chunk: string | Uint8Array) => void chunks.push(Buffer.from(chunk))
  const jsonCommand = {
    ...command,
    request(requestArgs: QueryArguments) {
      const { path, body } = command.request({ ...requestArgs, json: true })
      return { path, body: { ...body, inOneLine: true } }
    },
  }
  const status = await runRemoteCommand(jsonCommand, args, { ...context, io: { ...io, out } })
  // With exit status 1 there may still be a response, whose warnings explain what is missing.
  const isPartial = status === EXIT_STATUS.indeterminate && onPartial !== undefined
  if (
    status !== EXIT_STATUS.success &&
    ((status !== EXIT_STATUS.negative && !isPartial) || chunks.length === 0)
  )
    return status
  const response = JSON.parse(Buffer.concat(chunks).toString()) as T & WithWarnings
  for (const { sentence } of response.notes ?? []) await io.err(`${sentence}\n`)
  if (isPartial) onPartial()
  return status === EXIT_STATUS.success || isPartial ? response : status
}

type RemoteCommand = Extract<CliCommand, { handledBy: 'netqd' | 'cts-auth' }>

const FIRST_BYTE_TIMEOUT_MS = 5000
/** Added for an idle netqd, whose start takes many seconds on a switch with a busy CPU. */
const RESUME_TIMEOUT_MS = 25_000
const NEWLINE = 10

/** Time to keep retrying after a daemon reports that it is restarting. */
const RESTART_WAIT_MS = 15_000

interface RequestFailure {
  readonly target: CliTarget
  /** A message without a trailing period. */
  readonly reason: string
  /** The daemon is not running, so it cannot have received the request. */
  readonly notRunning: boolean
}

/**
 * Tries the servers in order, streams the first response, and resolves to the exit status. A server that is
 * unreachable or returns 5xx is skipped with a warning. A mutating command goes only to the first server.
 */
export async function runRemoteCommand(
  command: RemoteCommand,
  args: QueryArguments,
  context: CommandContext,
): Promise<number> {
  if (!(command.needsConfirmation || command.confirmsFingerprints) || args.yes)
    return sendCommand(command, args, context)
  const { io } = context
  if (args.json) {
    // JSON callers are never prompted: they either pass `yes` or receive the plan.
    const status = await sendCommand(command, args, context)
    return status === EXIT_NEEDS_CONFIRMATION
      ? printCommandError(io, args, NOT_CONFIRMED_ERROR, EXIT_STATUS.negative)
      : status
  }
  const deduper = new OutputDeduper(io)
  const withOutput = (out: CommandIo['out']) => ({ ...context, io: { ...io, out } })
  let status = await sendCommand(command, args, withOutput(deduper.record))
  // A device behind a new jump host takes a second question.
  while (status === EXIT_NEEDS_CONFIRMATION) {
    const confirmed = await io.confirm('Continue?')
    if (confirmed === undefined) return printCommandError(io, args, NOT_CONFIRMED_ERROR, EXIT_STATUS.negative)
    if (!confirmed) return io.err('Nothing was changed.\n').then(() => EXIT_STATUS.negative)
    deduper.rewind()
    const confirmation = toConfirmation(command, deduper.printed)
    status = await sendCommand(confirmation, args, withOutput(deduper.printUnseen))
  }
  return status
}

/** Returns the command as it is sent after a prompt. Fingerprints count only as far as they were shown. */
function toConfirmation(command: RemoteCommand, printed: readonly string[]): RemoteCommand {
  const request = (args: QueryArguments) => {
    if (!command.confirmsFingerprints) return command.request({ ...args, yes: true })
    const { path, body } = command.request(args)
    return { path, body: { ...body, shown: printed.map((line) => line.trimEnd()) } }
  }
  return { ...command, request }
}

async function sendCommand(
  command: RemoteCommand,
  args: QueryArguments,
  context: CommandContext,
): Promise<number> {
  const { io, targets, on } = context
  const session = command.mutates ? context.session : undefined
  const candidates = on === undefined ? targets.servers : [getTargetByName(targets, on)]
  const servers = command.mutates ? candidates.slice(0, 1) : candidates
  const { path, body } = command.request(args)
  const failures: RequestFailure[] = []
  for (const target of servers) {
    const paths = resolvePaths(target.root)
    const publicSocket = command.handledBy === 'netqd' ? paths.netqdSocket : paths.ctsAuthSocket
    // A console user has the permissions of the session, not those of this process.
    const sockets =
      command.mutates && context.session === undefined ? [paths.ctsAdminSocket, publicSocket] : [publicSocket]
    const isIdle = command.handledBy === 'netqd' && existsSync(paths.netqdIdleMarker)
    const timeoutMs = (command.timeoutMs ?? FIRST_BYTE_TIMEOUT_MS) + (isIdle ? RESUME_TIMEOUT_MS : 0)
    let response: DaemonResponse
    try {
      response = await postWithRetry(sockets, (socket) =>
        postToDaemon(socket, path, body, timeoutMs, session, context.clientAddress),
      )
    } catch (error) {
      if (!(error instanceof DaemonConnectError)) throw error
      failures.push({ target, reason: error.message, notRunning: error.notRunning })
      continue
    }
    if (response.status < 400) {
      if (failures.length > 0)
        await io.err(failures.map((failure) => formatFallbackWarning(failure, target)).join(''))
      if (response.warning !== undefined) await io.err(`${response.warning}\n`)
      return printResponse(response, io, command, formatTargetName(target))
    }
    const apiError = await readErrorResponse(response)
    if (!command.onUnreachable && (response.status < 500 || servers.length === 1)) {
      const exit = response.exit ?? (response.status < 500 ? EXIT_STATUS.negative : EXIT_STATUS.failed)
      const sentence = ensurePeriod(apiError.sentence)
      return printCommandError(io, args, { ...apiError, sentence }, exit)
    }
    failures.push({ target, reason: apiError.sentence, notRunning: false })
  }
  const problem = failures.map((failure) => formatFailure(command, failure)).join(', ')
  const fallback = command.onUnreachable?.(problem, args)
  if (fallback) {
    await io.out(fallback.text)
    return fallback.status
  }
  const sentence = formatUnreachableError(command, failures, context)
  const exit = mayHaveChanged(command, failures) ? EXIT_STATUS.indeterminate : EXIT_STATUS.failed
  return printCommandError(io, args, { code: 'unanswered', facts: { problem }, sentence }, exit, 'netq: ')
}

/** Sends the request to one socket. Throws DaemonConnectError. */
type Send = (socket: string) => Promise<DaemonResponse>

/** Retries transparently while the daemon restarts to apply a change. */
async function postWithRetry(sockets: readonly string[], send: Send): Promise<DaemonResponse> {
  let response = await postToFirstAccessible(sockets, send)
  // The first use of `performance` loads a dozen modules.
  if (response.status !== HTTP_RETRY_STATUS) return response
  const deadline = performance.now() + RESTART_WAIT_MS
  while (response.status === HTTP_RETRY_STATUS && performance.now() < deadline) {
    for await (const _ of response.body);
    response = await retryUntil(deadline, () => postToFirstAccessible(sockets, send))
  }
  return response
}

const HTTP_FORBIDDEN = 403

/**
 * Posts to the first socket that this user can open. A user without access to the admin socket falls back to
 * the public one, where cts-auth rejects and logs the request.
 */
async function postToFirstAccessible(
  [socket = '', ...fallbacks]: readonly string[],
  send: Send,
): Promise<DaemonResponse> {
  try {
    return await send(socket)
  } catch (error) {
    if (!(error instanceof DaemonConnectError) || !error.inaccessible || fallbacks.length === 0) throw error
    const response = await postToFirstAccessible(fallbacks, send)
    if (response.status !== HTTP_FORBIDDEN || !error.notRunning) return response
    // A starting cts-auth opens its sockets one after the other, so root may have been rejected in between.
    const retried = await send(socket).catch(() => undefined)
    if (!retried) return response
    for await (const _ of response.body);
    return retried
  }
}

/** Retries until an attempt succeeds. After the deadline (`performance.now()`), rethrows the error. */
async function retryUntil(deadline: number, attempt: () => Promise<DaemonResponse>): Promise<DaemonResponse> {
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, 100))
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof DaemonConnectError) || performance.now() > deadline) throw error
    }
  }
}

function formatFallbackWarning(failure: RequestFailure, responder: CliTarget): string {
  return `${failure.target.name} is not responding (${failure.reason}); showing the response from ${responder.name}.\n`
}

const formatFailure = ({ handledBy }: RemoteCommand, { target, reason }: RequestFailure) =>
  `${handledBy} on ${formatTargetName(target)} is not responding (${reason})`

/** A daemon that received the request may have applied the change before it failed to respond. */
function mayHaveChanged(command: RemoteCommand, failures: readonly RequestFailure[]): boolean {
  return command.mutates === true && !failures.every(({ notRunning }) => notRunning)
}

/** Explains how to start the demo, or to restart one of its servers. */
function formatDemoHint(target: CliTarget | undefined): string {
  const start = `To start the demo, run: ${formatDemoCommand(process.env)}`
  if (target?.address === undefined) return start
  return `To restart this demo server, run: ${formatDemoCommand(process.env, `--start ${target.name}`)}. ${start}`
}

/** The command that shows whether a change was applied, where findVerifyCommand cannot derive it. */
const VERIFY_COMMANDS: Readonly<Record<string, string>> = {
  apply: 'export',
  'setup node': 'show enrollment',
  'del channel': 'show channels',
  decommission: 'show agents',
  'accept alert': 'show alerts',
  'ack alert': 'show alerts',
  'unack alert': 'show alerts',
  'change begin': 'change list',
  'change end': 'change list',
  'change delete': 'change list',
  silence: 'show silences',
  unsilence: 'show silences',
  'add threshold': 'show threshold',
  'set threshold': 'show threshold',
  'del threshold': 'show threshold',
  'add tca event_id': 'show tca',
  'add tca tca_id': 'show tca',
  'del tca tca_id': 'show tca',
  'add credential': 'show credentials',
  'del credential': 'show credentials',
  'add device': 'show devices',
  'add devices file': 'show devices',
  'add devices inventory': 'show devices',
  'accept device': 'show devices',
  'record device': 'show devices',
  'del device': 'show devices',
  'check all save': 'show snapshot',
  'accept agent': 'show enrollment',
  'add enrollment-token': 'show enrollment',
  'del enrollment-token': 'show enrollment',
  'accept loss': 'check reachability',
  'learn baseline': 'check reachability',
  'add label': 'show labels',
  'del label': 'show labels',
  'import labels': 'show labels',
  'del imported-labels': 'show labels',
  'add filter': 'show channels',
  'del filter': 'show channels',
  'config ts restore': 'config ts show backups',
  // Matches `config ts (start|stop|status|restart) notifier`.
  'config ts': 'show channels',
}

/** Maps `set limit` to `show limits`, and so on. Defaults to `config ts show server`. */
function findVerifyCommand({ usage }: RemoteCommand, commands: readonly CliCommand[]): string {
  const leadingKeywords = (line: string) => /^[^[(<]*/.exec(line)![0].trim()
  const [, noun] = leadingKeywords(usage).replace('config ts ', '').split(' ')
  const showPattern = new RegExp(`^(config ts )?show ${noun === 'notifier' ? 'channel' : noun}s?$`)
  const showCommand = commands
    .map((command) => leadingKeywords(command.usage))
    .find((one) => showPattern.test(one))
  return VERIFY_COMMANDS[leadingKeywords(usage)] ?? showCommand ?? 'config ts show server'
}

/** Explains why no daemon responded, and what to do next. */
function formatUnreachableError(
  command: RemoteCommand,
  failures: readonly RequestFailure[],
  { commands, targets }: CommandContext,
): string {
  const daemon = command.handledBy
  const onlyFailure = failures.length === 1 ? failures[0] : undefined
  const lines = onlyFailure
    ? [`${formatFailure(command, onlyFailure)}.`]
    : [
        `${daemon} is not responding on any server:`,
        ...failures.map((failure) => `  ${formatTargetName(failure.target)}: ${failure.reason}`),
      ]
  const noneRunning = failures.every(({ notRunning }) => notRunning)
  if (mayHaveChanged(command, failures)) {
    const verifyCommand = findVerifyCommand(command, commands)
    lines.push(`The change may or may not have been applied. To check, run: netq ${verifyCommand}`)
  } else if (command.mutates) lines.push('Nothing was changed.')
  // systemd restarts a daemon that fails at startup and keeps its socket open; only the log shows the cause.
  if (!noneRunning && onlyFailure)
    lines.push(`Check its log: ${resolvePaths(onlyFailure.target.root).logs[daemon]}`)
  if (noneRunning && targets.isDemo) lines.push(formatDemoHint(onlyFailure?.target))
  else if (noneRunning) {
    const alternative = targets.canStartDemo
      ? `start a local demo: ${formatDemoCommand(process.env)}`
      : `start the service here: ${formatServiceCommand('start', daemon)}`
    lines.push(`Run this command on a telemetry server, or ${alternative}`)
  }
  return lines.join('\n')
}

async function readErrorResponse(response: DaemonResponse): Promise<ParsedErrorResponse> {
  const chunks: Buffer[] = []
  try {
    for await (const chunk of response.body) chunks.push(chunk)
  } catch {
    // A partial error message is better than none.
  }
  const apiError = parseErrorResponse(Buffer.concat(chunks).toString())
  const fallbackMessage = `The request failed with HTTP status ${response.status} and no error message.`
  return { ...apiError, sentence: apiError.sentence || fallbackMessage }
}

/** Streams a response, except for its exit trailer. Returns the status from the trailer or header, or 0. */
async function printResponse(
  response: DaemonResponse,
  io: CommandIo,
  command: RemoteCommand,
  targetName: string,
): Promise<number> {
  const exitMarker = Buffer.from(EXIT_LINE_PREFIX)
  let trailer: Buffer = Buffer.alloc(0)
  let interruption = ''
  let lastByte: number | undefined
  try {
    for await (const chunk of response.body) {
      const bytes = trailer.length === 0 ? chunk : Buffer.concat([trailer, chunk])
      const index = bytes.indexOf(exitMarker[0]!)
      const end = index < 0 ? bytes.length : index
      if (end > 0) {
        await io.out(bytes.subarray(0, end), true)
        lastByte = bytes[end - 1]
      }
      trailer = bytes.subarray(end)
    }
  } catch (error) {
    if (!(error instanceof TruncatedResponseError)) throw error
    interruption = error.message
  }
  // Fastify sends JSON without a final newline, which would leave the shell prompt on the same line.
  await io.out(response.contentType.includes('json') && lastByte !== NEWLINE ? '\n' : '')
  const trailerText = trailer.subarray(0, exitMarker.length).equals(exitMarker)
    ? trailer.subarray(exitMarker.length).toString()
    : undefined
  const status = /^(\d{1,3})\s*$/.exec(trailerText ?? '')?.[1]
  if (status !== undefined) return Number(status)
  if (response.delimited && interruption === '' && trailer.length === 0)
    return response.exit ?? EXIT_STATUS.success
  const reason = interruption || 'the response was interrupted'
  await io.err(`netq: ${reason}: the output from ${targetName} is incomplete.\n`)
  return command.mutates ? EXIT_STATUS.indeterminate : EXIT_STATUS.failed
}
