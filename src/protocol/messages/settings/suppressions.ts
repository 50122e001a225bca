import { toCheckKeyword } from '../../../base/text/format/check-keyword.ts'
import { safeTextSchema } from '../../values/schemas.ts'
import { defineMessage, withHttpStatus } from '../catalog.ts'
import {
  defineDuplicateName,
  defineInvalidSetting,
  defineTooMany,
  defineUnknownName,
  NAME_RULE,
  nameFacts,
} from './shared-wording.ts'

export const suppressionErrors = {
  ...withHttpStatus(400, {
    'bad-suppression': defineInvalidSetting('suppression', `A suppression name ${NAME_RULE}`),
  }),
  ...withHttpStatus(404, {
    'no-suppression': defineUnknownName('suppression', 'suppressions', 'suppression'),
  }),
  ...withHttpStatus(409, {
    'suppression-taken': defineDuplicateName('Suppression', 'suppressions', 'suppression'),
    'many-suppressions': defineTooMany('suppressions', 'suppression'),
  }),
}

export const suppressionResults = {
  'suppression-added': defineMessage(
    { name: safeTextSchema, check: safeTextSchema, end: safeTextSchema },
    (f) =>
      `Added suppression ${f.name}: check ${toCheckKeyword(f.check)} ignores these failures until ${f.end}. Affected results include a warning.`,
  ),
  'suppression-deleted': defineMessage(
    nameFacts,
    (f) => `Deleted suppression ${f.name}. Matching failures are reported again.`,
  ),
}
