import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import {
  defineVtySource,
  type JsonObject,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { bfdTable } from '../../../tables/routing/bfd.ts'
import { parseFrrResponses } from '../core/frr.ts'
import { toValidObject, unexpectedOutputError } from '../core/json.ts'
import { getNumber, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { parseEachEntry } from '../core/skipped-entries.ts'

const source = defineVtySource('bfdd', 'show bfd peers json', POLL_AFTER_LINK_CHANGE)

export const linuxBfdTable = defineLinuxTable(bfdTable, {
  sources: [source],
  parse: ([output]) =>
    parseFrrResponses(output, source).flatMap((response) => {
      if (!Array.isArray(response.value))
        throw unexpectedOutputError(source, 'expected a JSON array of peers')
      return parseEachEntry(response.value, (entry) => {
        const item = toValidObject(entry, source, ['peer'])
        const vrf = response.qualifyVrf(getString(item, 'vrf') ?? 'default')
        return { vrf, ...toSessionRow(getString(item, 'peer')!, item) }
      })
    }),
})

function toSessionRow(peer: string, item: JsonObject): Row {
  const state = getString(item, 'status') ?? 'unknown'
  const number = (field: string) => getNumber(item, field) ?? null
  // The detection time is the negotiated receive interval times the peer's multiplier.
  const intervalMs = Math.max(number('receive-interval') ?? 0, number('remote-transmit-interval') ?? 0)
  const multiplier = number('remote-detect-multiplier')
  return {
    interface: getString(item, 'interface') ?? null,
    localAddress: dropUnsetAddress(getString(item, 'local')),
    peer,
    state,
    diagnostic: getDiagnostic(item, 'diagnostic'),
    peerDiagnostic: getDiagnostic(item, 'remote-diagnostic'),
    multihop: item.multihop === true,
    transmitInterval: number('transmit-interval'),
    receiveInterval: number('receive-interval'),
    multiplier: number('detect-multiplier'),
    detectionTime: state === 'up' && multiplier !== null && intervalMs > 0 ? intervalMs * multiplier : null,
  }
}

/** FRR reports `ok` when there is no diagnostic, even for a session that was never up. */
function getDiagnostic(item: JsonObject, field: string): string | null {
  const text = getString(item, field)
  return text === undefined || text === 'ok' ? null : text
}
