/** `netq setup join`: enters a server list, and prints the line that each new server runs. */

import type { InstallPaths } from '../../base/platform/paths.ts'
import { normalizeServerAddress } from '../../base/text/net/ip.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { toInvitations } from '../../cluster/peers/cluster-state.ts'
import { JoinTokenFile } from '../../cluster/peers/join-tokens.ts'
import { JOIN_SCRIPT } from '../../protocol/cluster/server-join.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { pollCluster } from '../core/cluster-poll.ts'
import type { AdminCommandDeps, ClientConnectedCheck } from '../core/deps.ts'
import { findServedScript, formatPastedLine, type ServedScript } from '../core/pasted-line.ts'
import { emitFinalSteps } from '../core/progress.ts'
import type { StreamingCommand } from '../core/stream-steps.ts'
import { applyServerList, buildPlan, type ServerListChange } from './add-server.ts'
import { proposeChange } from './propose-change.ts'

type JoinLineDeps = AdminCommandDeps & { readonly paths: InstallPaths }

/** Lists the server lists that this server has, or knows to be pending. */
export async function listCurrentOrders(deps: AdminCommandDeps): Promise<(readonly string[])[]> {
  const { reports } = await pollCluster(deps)
  const proposals = reports.flatMap(({ proposal }) => (proposal && !proposal.cancelled ? proposal : []))
  const { desired } = deps.state
  return [...proposals.map(({ order }) => order), ...(desired ? [desired.order] : [])]
}

/**
 * Does what `config ts add server` does, with lines in place of the advice to repeat it on the new servers.
 */
export function enterListWithLines(
  deps: JoinLineDeps,
  change: ServerListChange,
  forMs: number,
): StreamingCommand {
  const script = findServedScript(deps.paths, JOIN_SCRIPT)
  return async (emit, isConnected) => {
    const printLines = (servers: readonly string[], order: readonly string[]) =>
      emitLines(deps, { script: script!, servers, order, forMs }, emit, isConnected)
    if (script && change.kind === 'change') {
      const { order } = change.request
      const added = order.find((ip) => !change.from.includes(ip))
      // `add server` would wait a minute for a machine that is not installed yet.
      if (added !== undefined && !(await hasServerList(deps, added, order))) {
        const invited = toInvitations([added], Date.now() + forMs)
        const proposed = await proposeChange(deps, change.request, isConnected, invited)
        if ('blocker' in proposed)
          return emitFinalSteps(
            emit,
            EXIT_STATUS.negative,
            progressSteps.create('refused', { why: proposed.blocker }),
          )
        for (const step of buildPlan(change.from, order, proposed.reports)) emit(step)
        printLines([added], order)
        return EXIT_STATUS.success
      }
    }
    const replaceAdvice: EmitProgress = (step) => {
      // Only the first server keeps its data, so only that one invites the others.
      if (step.code === 'run-on-others' && change.kind === 'formation' && change.order[0] === deps.self) {
        if (script) return printLines(step.facts.servers, change.order)
        emit(progressSteps.create('no-join-lines'))
      }
      emit(step)
    }
    return applyServerList(deps, change, replaceAdvice, isConnected)
  }
}

/** Prepares the line for one listed server, such as a reinstalled one. Throws ApiError if it needs none. */
export async function prepareSingleLine(
  deps: JoinLineDeps,
  entered: string,
  forMs: number,
): Promise<StreamingCommand> {
  const server = normalizeServerAddress(entered)
  const order = (await listCurrentOrders(deps)).find((list) => list.includes(server))
  if (!order) throw new ApiError(apiErrors.create('join-not-listed', { server }))
  if (server === deps.self || (await hasServerList(deps, server, order)))
    throw new ApiError(apiErrors.create('join-not-needed', { server }))
  if (server === order[0] && !deps.state.desired?.formed)
    throw new ApiError(apiErrors.create('join-as-first', { server }))
  const script = findServedScript(deps.paths, JOIN_SCRIPT)
  if (!script) throw new ApiError(apiErrors.create('no-downloads'))
  return async (emit, isConnected) => {
    emitLines(deps, { script, servers: [server], order, forMs }, emit, isConnected)
    return EXIT_STATUS.success
  }
}

async function hasServerList(
  { peers, state }: AdminCommandDeps,
  server: string,
  order: readonly string[],
): Promise<boolean> {
  const probe = await peers?.probe(server)
  if (!probe || !('report' in probe)) return false
  const { desired, fingerprint } = probe.report
  // An unknown or reinstalled server is not trusted, whatever list it has.
  const isTrusted = state.pin(server) === fingerprint && !state.needsJoinLine(server)
  return isTrusted && desired?.order.join() === order.join()
}

interface Invitation {
  readonly script: ServedScript
  readonly servers: readonly string[]
  readonly order: readonly string[]
  readonly forMs: number
}

function emitLines(
  { paths, self, state, controller }: JoinLineDeps,
  { script, servers, order, forMs }: Invitation,
  emit: EmitProgress,
  isConnected: ClientConnectedCheck,
): void {
  // The CLI repeats a request that waits too long for cts-auth's restart. The abandoned one still arrives,
  // and its tokens would replace those that the operator sees.
  if (!isConnected()) return
  const tokens = new JoinTokenFile(paths.joinTokens)
  const until = Date.now() + forMs
  state.invite(toInvitations(servers, until))
  controller.wakeUp()
  emit(progressSteps.create('join-lines-made', { servers, until: formatIsoSeconds(until) }))
  for (const server of servers) {
    const line = formatPastedLine(script, self, tokens.issue(server, order, until), server)
    emit(progressSteps.create('join-line', { server, line }))
  }
}
