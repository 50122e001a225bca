import { fixedMessage, withHttpStatus } from '../catalog.ts'

export const probeErrors = withHttpStatus(400, {
  'bad-probes': fixedMessage('The probes setting must be on or off. Nothing was changed.'),
})

export const probeResults = {
  'probes-on': fixedMessage(
    'Probes are on. Agents start at their next heartbeat, within 30 s by default. To see the results: netq show probes',
  ),
  'probes-off': fixedMessage('Probes are off. Agents stop within 10 s, and their results are removed.'),
}
