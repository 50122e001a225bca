/** Decides which servers may get a node's enrollment token. */

import { createLog, errorMessage } from '../../base/platform/log.ts'
import { toVrfDevice } from '../../base/platform/native/vrf.ts'
import { connectTls, getPeerIssuerFingerprint } from '../../base/platform/net/tls-connect.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { FINGERPRINT_PATTERN } from '../../base/text/net/fingerprint.ts'
import { PinnedServerCertificates } from '../../http/pinned-certificates.ts'
import { REDIS_CERT_SUBJECT } from '../../protocol/cluster/connection-stats.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import type { CommandIo } from '../core/io.ts'

const CONNECT_TIMEOUT_MS = 5000
const SCRIPT_ADVICE =
  'give `fingerprint` and those of the servers, or `yes` to trust whichever machines answer'

/** Fingerprints by address. */
export type ServerPins = ReadonlyMap<string, string>

const openPins = (file: string) => new PinnedServerCertificates(file, createLog('netq', 'error'))

export const listUnpinnedServers = (paths: InstallPaths, servers: readonly string[]): string[] =>
  servers.filter((server) => !openPins(paths.agentServers).isPinned(server))

/** Pins for netqd too, which presents the node's API token. */
export function savePins(paths: InstallPaths, pins: ServerPins): void {
  if (pins.size > 0) for (const file of [paths.agentServers, paths.knownServers]) openPins(file).pin(pins)
}

/** Throws UserError unless the text has a fingerprint for each server. */
export function parsePins(servers: readonly string[], text: string): ServerPins {
  const fingerprints = text.toUpperCase().split(',')
  if (fingerprints.length !== servers.length || !fingerprints.every((one) => FINGERPRINT_PATTERN.test(one)))
    throw new UserError(
      'give the whole fingerprint of each server, in their order and separated by commas. Nothing was changed. To print one, run on a telemetry server: netq config ts show server <ip>',
    )
  return new Map(servers.map((server, index) => [server, fingerprints[index]!]))
}

/** Shows the fingerprints that the servers present. Throws UserError unless the operator confirms them. */
export async function confirmPins(
  servers: readonly string[],
  route: { readonly port: number; readonly vrf: string },
  io: CommandIo,
): Promise<ServerPins> {
  const read = async (server: string) => [server, await fetchFingerprint(server, route)] as const
  const pins = new Map(await Promise.all(servers.map(read)))
  if (pins.size === 0) return pins
  for (const [server, fingerprint] of pins)
    await io.out(`${server} presents the fingerprint ${fingerprint}\n`)
  await io.out('To compare them, run on a telemetry server: netq config ts show server <ip>\n')
  if (await io.confirm('Send the enrollment token to these servers?')) return pins
  throw new UserError(`the servers are not confirmed. Nothing was changed. In a script, ${SCRIPT_ADVICE}.`)
}

async function fetchFingerprint(
  host: string,
  { port, vrf }: Parameters<typeof confirmPins>[1],
): Promise<string> {
  try {
    const socket = await connectTls({ host, port }, { connectMs: CONNECT_TIMEOUT_MS, vrf: toVrfDevice(vrf) })
    const fingerprint = getPeerIssuerFingerprint(socket, REDIS_CERT_SUBJECT)
    socket.destroy()
    if (fingerprint === undefined) throw new Error('it is not a telemetry server')
    return fingerprint
  } catch (error) {
    throw new UserError(
      `cannot read the fingerprint of ${host} (${errorMessage(error)}). Nothing was changed. Try again, or ${SCRIPT_ADVICE}.`,
    )
  }
}
