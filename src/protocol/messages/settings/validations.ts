import { toCheckKeyword } from '../../../base/text/format/check-keyword.ts'
import { safeTextSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import {
  defineDuplicateName,
  defineInvalidSetting,
  defineTooMany,
  NAME_RULE,
  nameFacts,
} from './shared-wording.ts'

export const validationErrors = {
  ...withHttpStatus(400, {
    'bad-validation': defineInvalidSetting('validation', `A validation name ${NAME_RULE}`),
    'incomplete-trace': fixedMessage(
      'A scheduled trace needs a destination and a source. Nothing was changed. For the syntax, run: netq help add trace',
    ),
    'often-validation': defineInvalidSetting(
      'interval',
      'The validation interval must be at least one minute',
    ),
  }),
  ...withHttpStatus(404, {
    'no-validation': defineMessage(
      { name: safeTextSchema },
      (f) =>
        `There is no user-defined validation named ${f.name}. Nothing was changed. To list the validations: netq config ts show validation`,
    ),
  }),
  ...withHttpStatus(409, {
    'validation-taken': defineDuplicateName('Validation', 'validations', 'validation'),
    'many-validations': defineTooMany('validations', 'validation'),
  }),
}

export const validationResults = {
  'validation-added': defineMessage(
    { name: safeTextSchema, check: safeTextSchema, every: safeTextSchema },
    (f) =>
      `Added validation ${f.name}: it shows ${f.check === 'trace' ? 'the trace' : `check ${toCheckKeyword(f.check)}`}, which runs continuously, with a row of history for every ${f.every}. To see the results: netq show validation ${f.name}`,
  ),
  'validation-deleted': defineMessage(nameFacts, (f) => `Deleted validation ${f.name}.`),
}
