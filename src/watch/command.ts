import { once } from 'node:events'
import { closeSync } from 'node:fs'
import { delimiter } from 'node:path'
import { succeeds } from '../base/attempt.ts'
import { quoteForShell } from '../base/platform/install-location.ts'
import { resolvePaths } from '../base/platform/paths.ts'
import { isProcessAlive, type ProcessIdentity } from '../base/platform/process-identity.ts'
import { truncatePrintable } from '../base/text/format/table.ts'
import { type CommandIo, createProcessIo, printResult, printThrownError } from '../cli/core/io.ts'
import { resolveLabPaths } from '../protocol/agent/lab-paths.ts'
import { EXIT_STATUS, UserError } from '../protocol/messages/exit-status.ts'
import { createChildIo, isDetachedChild, reportReadyToParent, startDetachedChild } from './detach.ts'
import { LabScanner, listRunningLabs } from './discovery/containerlab.ts'
import { DockerClient } from './discovery/docker.ts'
import { hasKeptHistory, sweepWatchedLabs, type WatchedLab } from './lab-directory.ts'
import { LabSession } from './lab-session.ts'
import { loadSystemCalls } from './nodes/system-calls.ts'
import { parseWatchOptions, type WatchOptions } from './options.ts'
import { ensurePrograms, type PackageInstaller } from './required-programs.ts'
import { issueOneTimeLogin } from './server/one-time-login.ts'
import { formatConsoleAccess, formatHelp, formatLabList, formatRootCommand, LAUNCHER } from './texts.ts'

const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const
/** Longer than a watcher's own deadline. */
const STOP_TIMEOUT_MS = 40_000

/** Runs `netq watch lab` with the words after it, prints any error, and resolves to the exit status. */
export async function runWatchLab(words: readonly string[], install: PackageInstaller): Promise<number> {
  const { env } = process
  const io = isDetachedChild(env) ? createChildIo() : createProcessIo()
  try {
    const options = parseWatchOptions(words)
    if (options.action === 'help') return await printResult(io, formatHelp())
    if (process.getuid?.() !== 0) {
      const command = ['sudo', LAUNCHER, 'watch', 'lab', ...words.map(quoteForShell)].join(' ')
      throw new UserError(`only root can read the nodes of a lab. Nothing was changed. Run \`${command}\``)
    }
    // `su` without a login shell keeps the PATH of a user.
    env.PATH = [env.PATH, '/usr/sbin', '/sbin'].filter(Boolean).join(delimiter)
    const watched = sweepWatchedLabs(env)
    if (options.action === 'stop') return await stopWatching(selectWatchedLab(watched, options), io)
    if (options.action === 'login') return await printLogin(selectWatchedLab(watched, options), io)
    const docker = new DockerClient(env)
    const name = await selectRunningLab(docker, options, io)
    const other = watched.find((lab) => lab.name === name)
    if (other) return await reportAlreadyWatched(other, options, io)
    await ensurePrograms(env, io, install)
    if (options.action === 'detach' && !isDetachedChild(env))
      return await startDetachedChild(options.name === undefined ? [name, ...words] : words, io)
    return await watch(name, new LabScanner(docker, name), options, io)
  } catch (error) {
    return printThrownError(io, {}, error).catch(() => EXIT_STATUS.failed)
  }
}

async function selectRunningLab(
  docker: DockerClient,
  { name, keepsHistory }: WatchOptions,
  io: CommandIo,
): Promise<string> {
  const labs = await listRunningLabs(docker)
  if (name !== undefined && keepsHistory && hasKeptHistory(name, process.env)) return name
  if (labs.length === 0)
    throw new UserError(
      "no lab is running: no container of Docker has containerlab's labels. Start one with `containerlab deploy` or `netlab up`",
    )
  const matching = labs.filter((lab) => name === undefined || lab.name === name)
  if (matching.length === 1) return matching[0]!.name
  const problem =
    name === undefined ? 'several labs are running' : `no lab named ${truncatePrintable(name)} is running`
  const command = `${formatRootCommand(process.env)} watch lab <lab>`
  await io.err(`${formatLabList(labs)}\n`)
  throw new UserError(`${problem}. Name one of those above: \`${command}\``)
}

function selectWatchedLab(watched: readonly WatchedLab[], { name }: WatchOptions): WatchedLab | undefined {
  if (name !== undefined) return watched.find((lab) => lab.name === name)
  if (watched.length <= 1) return watched[0]
  throw new UserError(
    `several labs are being watched. Name one: ${watched.map((lab) => lab.name).join(', ')}`,
  )
}

/** Succeeds if there is nothing to stop, because `netlab down` gives up after a failure. */
async function stopWatching(lab: WatchedLab | undefined, io: CommandIo): Promise<number> {
  if (!lab) return printResult(io, 'No such lab is being watched.\n')
  await endProcess(lab.watcher)
  sweepWatchedLabs(process.env)
  return printResult(io, formatFarewell(lab.name))
}

async function endProcess(target: ProcessIdentity): Promise<void> {
  const system = await loadSystemCalls()
  if (!isProcessAlive(target)) return
  const { promise: ended, resolve } = Promise.withResolvers<void>()
  const exitWatch = system.watchExit(target.pid, resolve)
  // It may end at any moment.
  const send = (signal: NodeJS.Signals) => succeeds(() => process.kill(target.pid, signal))
  const timer = setTimeout(send, STOP_TIMEOUT_MS, 'SIGKILL')
  send('SIGTERM')
  // Ctrl-Z may have suspended it.
  send('SIGCONT')
  await ended
  clearTimeout(timer)
  exitWatch.poller.close()
  closeSync(exitWatch.fd)
}

function printLogin(lab: WatchedLab | undefined, io: CommandIo): Promise<number> {
  const { env } = process
  if (!lab) throw new UserError(`no such lab is being watched. Run \`${formatRootCommand(env)} watch lab\``)
  const password = issueOneTimeLogin(resolvePaths(resolveLabPaths(lab.name, env).root))
  return printResult(io, formatConsoleAccess(lab.port, password, env))
}

/** A script that asks for a watcher in the background has what it wants, unless it needs other options. */
function reportAlreadyWatched({ name, watcher }: WatchedLab, options: WatchOptions, io: CommandIo) {
  const command = `${formatRootCommand(process.env)} watch lab ${name}`
  const text = `process ${watcher.pid} already watches the lab ${name}. Run \`${command}\` with --login or --stop`
  if (options.action !== 'detach' || options.keepsHistory || options.port !== 0) throw new UserError(text)
  return printResult(io, `netq: ${text}.\n`)
}

async function watch(name: string, scanner: LabScanner, options: WatchOptions, io: CommandIo) {
  const { env } = process
  const isDetached = isDetachedChild(env)
  const interruption = new AbortController()
  const interrupt = () => interruption.abort()
  for (const signal of STOP_SIGNALS) process.on(signal, interrupt)
  // Ctrl-C has ended the parent during the start.
  if (isDetached) process.stdin.on('end', interrupt).resume()
  // The terminal or the reader of the pipe is gone.
  else process.stdout.on('error', interrupt)
  // `io` would exit on a broken pipe, without cleaning up.
  const print = (text: string) => void (isDetached ? io.out(text) : process.stdout.write(text))
  const session = new LabSession({ ...options, name, scanner, env, print })
  try {
    await session.start(interruption.signal)
    if (isDetached) process.stdin.off('end', interrupt)
    const stopCommand = `${formatRootCommand(env)} watch lab ${name} --stop`
    print(isDetached ? `Watching in the background. To stop: ${stopCommand}\n` : formatInvitation(options))
    if (isDetached) reportReadyToParent()
    const ended = AbortSignal.any([interruption.signal, session.failed])
    if (!ended.aborted) await once(ended, 'abort')
    session.failed.throwIfAborted()
  } catch (error) {
    if (!interruption.signal.aborted) throw error
  } finally {
    await session.stop()
  }
  print(`\n${formatFarewell(name)}`)
  return EXIT_STATUS.success
}

const formatInvitation = ({ keepsHistory }: WatchOptions) =>
  `Watching. Alerts appear here. Ctrl-C stops, and ${keepsHistory ? 'keeps' : 'deletes'} the history.\n`

function formatFarewell(name: string): string {
  const { env } = process
  const stopped = `Stopped watching the lab ${name}.`
  if (!hasKeptHistory(name, env)) return `${stopped} Nothing is left behind.\n`
  const command = `${formatRootCommand(env)} watch lab ${name} --keep`
  return `${stopped} A kept history is in ${resolveLabPaths(name, env).kept}. To open it: ${command}\n`
}
