import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { numberFactSchema, safeTextSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'

export const intentErrors = withHttpStatus(404, {
  'large-intent': fixedMessage(
    'The intent exceeds the limit of one million characters. Nothing was changed. Replace long lists with labels or prefixes.',
  ),
})

export const intentResults = {
  'intent-added': defineMessage(
    { rules: numberFactSchema },
    (f) => `Saved the intent with ${pluralize(f.rules, 'rule')}. To check it: netq check reachability`,
  ),
  'intent-warning': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'intent-deleted': fixedMessage('Deleted the intent.'),
}
