import { toCheckKeyword } from '../../../base/text/format/check-keyword.ts'
import { numberFactSchema, safeTextSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import {
  defineDuplicateName,
  defineInvalidSetting,
  defineTooMany,
  defineUnknownName,
  NAME_RULE,
  nameFacts,
} from './shared-wording.ts'

export const acceptanceErrors = {
  ...withHttpStatus(400, {
    'bad-suppression': defineInvalidSetting('suppression', `A suppression name ${NAME_RULE}`),
    'bad-acceptance-span': fixedMessage(
      'The duration of an acceptance must be positive, such as 30m or 2h. Nothing was changed.',
    ),
  }),
  ...withHttpStatus(404, {
    'no-acceptance': defineUnknownName('acceptance', 'acceptances', 'acceptances'),
    'no-suppression': defineUnknownName('suppression', 'suppressions', 'suppression'),
  }),
  ...withHttpStatus(409, {
    'suppression-taken': defineDuplicateName('Suppression', 'suppressions', 'suppression'),
    'many-suppressions': defineTooMany('suppressions', 'suppression'),
    'many-acceptances': defineMessage(
      { max: numberFactSchema },
      (f) =>
        `The limit of ${f.max} acceptances has been reached, and each still covers a finding. Nothing was changed. To list them: netq show acceptances`,
    ),
    'suppression-unmatched': defineMessage(
      { check: safeTextSchema },
      (f) =>
        `No failure of check ${toCheckKeyword(f.check)} matches, and a suppression without an end covers only present failures. Nothing was changed. To cover later ones, add a duration, such as: for 2h`,
    ),
    'suppression-too-wide': defineMessage(
      { failures: numberFactSchema },
      (f) =>
        `${f.failures} failures match, which is more than a suppression without an end can store. Nothing was changed. Narrow it with hostname or about, or add a duration, such as: for 2h`,
    ),
  }),
  ...withHttpStatus(503, {
    'suppression-unchecked': defineMessage(
      { problem: safeTextSchema },
      (f) =>
        `netqd cannot tell which failures match: ${f.problem}. Nothing was changed. Try another server, or add a duration, such as: for 2h`,
    ),
  }),
}

export const acceptanceResults = {
  'suppression-added': defineMessage(
    { name: safeTextSchema, check: safeTextSchema, end: safeTextSchema },
    (f) =>
      `Added suppression ${f.name}: check ${toCheckKeyword(f.check)} ignores these failures until ${f.end}. Affected results include a warning.`,
  ),
  'acceptance-undone': defineMessage(
    nameFacts,
    (f) => `Undid acceptance ${f.name}. What it covered fails its check and pages again.`,
  ),
  'acceptance-ends': defineMessage(
    { end: safeTextSchema },
    (f) => `The acceptance ends at ${f.end}. What still fails then pages again.`,
  ),
  'baseline-not-restored': fixedMessage(
    'It had removed more from the baseline than netq keeps, so some losses stay accepted until they work again.',
  ),
  'suppression-deleted': defineMessage(
    nameFacts,
    (f) => `Deleted suppression ${f.name}. Matching failures are reported again.`,
  ),
}
