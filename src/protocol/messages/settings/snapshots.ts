import { formatIsoSeconds } from '../../../base/text/parse/time.ts'
import { numberFactSchema, safeTextSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import { defineInvalidSetting, defineTooMany, defineUnknownName, nameFacts } from './shared-wording.ts'

export const snapshotErrors = {
  ...withHttpStatus(400, {
    'bad-moment-name': fixedMessage(
      'A snapshot name must be 1 to 64 letters, digits, dots, dashes or underscores, must start with a letter, and cannot be `now`. Nothing was changed.',
    ),
    'bad-moment': defineInvalidSetting('snapshot time', 'The snapshot time cannot be in the future'),
  }),
  ...withHttpStatus(404, {
    'no-moment': defineUnknownName('snapshot', 'snapshots', 'snapshot'),
  }),
  ...withHttpStatus(409, {
    'moment-taken': defineMessage(
      { name: safeTextSchema },
      (f) =>
        `Snapshot ${f.name} already exists. Nothing was changed. To reuse the name, delete it first: netq del snapshot ${f.name}`,
    ),
    'many-moments': defineTooMany('snapshots', 'snapshot'),
  }),
}

export const snapshotResults = {
  'moment-named': defineMessage(
    { name: safeTextSchema, time: numberFactSchema },
    (f) =>
      `Saved snapshot ${f.name} at ${formatIsoSeconds(f.time)}. Use its name as a time argument, for example: netq diff ${f.name} now`,
  ),
  'moment-deleted': defineMessage(
    nameFacts,
    (f) => `Deleted snapshot ${f.name}. The history itself is not affected.`,
  ),
}
