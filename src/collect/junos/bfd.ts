import { bfdTable } from '../../tables/routing/bfd.ts'
import { buildRows } from '../vendors/rows.ts'
import { requireValue, toIp, toNumber } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { JunosOutputs } from './commands.ts'
import { getInteger, getText, requireEntries, requireText } from './elements.ts'
import { createVrfLookup } from './vrfs.ts'

/** Any other, such as Failing, is down. */
const STATES: ReadonlyMap<string, string> = new Map(
  Object.entries({ Up: 'up', Init: 'init', AdminDown: 'shutdown' }),
)

function toMilliseconds(text: string | undefined): number | undefined {
  const seconds = toNumber(text)
  return seconds && Math.round(seconds * 1000)
}

const toDiagnostic = (text: string | undefined) => (text === 'None' ? undefined : text)

export function parseBfd(outputs: JunosOutputs): ParsedRows {
  const getVrf = createVrfLookup(outputs.instances)
  return buildRows(
    bfdTable,
    requireEntries(outputs.bfd, 'bfd-session-information', 'bfd-session'),
    (session) => {
      const unit = getText(session, 'session-interface')
      const state = STATES.get(requireText(session, 'session-state')) ?? 'down'
      return {
        ...{ interface: unit, state, vrf: unit && getVrf(unit) },
        peer: requireValue(toIp(getText(session, 'session-neighbor')), '"session-neighbor"'),
        diagnostic: toDiagnostic(getText(session, 'local-diagnostic')),
        peerDiagnostic: toDiagnostic(getText(session, 'remote-diagnostic')),
        multihop: /multi/i.test(getText(session, 'session-type') ?? ''),
        transmitInterval: toMilliseconds(getText(session, 'bfd-client', 'client-transmission-interval')),
        receiveInterval: toMilliseconds(getText(session, 'bfd-client', 'client-reception-interval')),
        multiplier: getInteger(session, 'session-adaptive-multiplier'),
        detectionTime: state === 'up' ? toMilliseconds(getText(session, 'session-detection-time')) : null,
      }
    },
  )
}
