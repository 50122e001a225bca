import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { numberFactSchema, safeTextSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'

export const blueprintErrors = withHttpStatus(404, {
  'large-blueprint': fixedMessage(
    'The blueprint exceeds the limit of one million characters. Nothing was changed.',
  ),
})

export const blueprintResults = {
  'blueprint-added': defineMessage(
    { cables: numberFactSchema },
    (f) =>
      `Saved the blueprint with ${pluralize(f.cables, 'link')}. To compare it with the actual cabling: netq check topology`,
  ),
  'blueprint-ports-skipped': defineMessage(
    { ports: numberFactSchema },
    (f) => `Skipped ${pluralize(f.ports, 'port')} that the file marks as unconnected or outbound.`,
  ),
  'blueprint-warning': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'blueprint-deleted': fixedMessage('Deleted the blueprint.'),
}
