import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { formatHoldNotice } from '../../values/held-device.ts'
import { numberFactSchema, safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, withHttpStatus } from '../catalog.ts'
import { defineInvalidSetting, NAME_RULE, nameFacts } from './shared-wording.ts'

export const deviceErrors = {
  ...withHttpStatus(400, {
    'bad-credential': defineInvalidSetting('credential', `A credential name ${NAME_RULE}`),
    'bad-device': defineMessage(
      { problems: textListSchema },
      (f) => `Cannot add the device: ${f.problems.join('; ')}. Nothing was changed.`,
    ),
    'bad-device-fingerprint': defineMessage(
      { problem: safeTextSchema },
      (f) => `Cannot accept the fingerprint: ${f.problem}. Nothing was changed.`,
    ),
    'device-not-held': defineMessage(
      { name: safeTextSchema },
      (f) =>
        `The device ${f.name} is not held. Nothing was changed. To trust its new certificate or host key: netq accept device ${f.name} <fingerprint>`,
    ),
  }),
  ...withHttpStatus(404, {
    'no-credential': defineMessage(
      { name: safeTextSchema },
      (f) =>
        `Unknown credential ${f.name}. Nothing was changed. To list the credentials: netq show credentials`,
    ),
    'no-device': defineMessage(
      { name: safeTextSchema },
      (f) => `Unknown device ${f.name}. Nothing was changed. To list the devices: netq show devices`,
    ),
  }),
  ...withHttpStatus(409, {
    'credential-in-use': defineMessage(
      { name: safeTextSchema, devices: safeTextSchema },
      (f) =>
        `Credential ${f.name} is used by ${f.devices}. Nothing was changed. First delete those devices, or add them again with another credential.`,
    ),
    'many-credentials': defineMessage(
      { limit: numberFactSchema },
      (f) =>
        `The limit of ${f.limit} credentials has been reached. Nothing was changed. To delete one: netq del credential <name>`,
    ),
    'device-not-recorded': defineMessage(
      { name: safeTextSchema, problem: safeTextSchema },
      (f) => `Cannot record ${f.name}: ${f.problem}.`,
    ),
    'profile-not-tested': defineMessage(
      { name: safeTextSchema, problem: safeTextSchema },
      (f) => `Cannot test a profile on ${f.name}: ${f.problem}.`,
    ),
  }),
}

export const deviceResults = {
  'credential-added': defineMessage(
    nameFacts,
    (f) => `Added credential ${f.name}. To use it: netq add device <address> credential ${f.name}`,
  ),
  'credential-replaced': defineMessage(
    { ...nameFacts, devices: numberFactSchema },
    (f) => `Replaced credential ${f.name}, which is used by ${pluralize(f.devices, 'device')}.`,
  ),
  'credential-deleted': defineMessage(nameFacts, (f) => `Deleted credential ${f.name}.`),
  'device-accepted': defineMessage(
    { ...nameFacts, identity: safeTextSchema },
    (f) => `Pinned the ${f.identity} of ${f.name}. To see its state: netq ${f.name} show devices`,
  ),
  'device-held': defineMessage({ ...nameFacts, address: safeTextSchema }, formatHoldNotice),
  'device-released': defineMessage(
    { ...nameFacts, address: safeTextSchema },
    (f) =>
      `Accepted the device ${f.name} at ${f.address}. It gets its credential, also after a replacement. To see its state: netq ${f.name} show devices`,
  ),
  'jump-host-accepted': defineMessage(
    { address: safeTextSchema },
    (f) => `Pinned the host key of the jump host ${f.address}. To see its devices: netq show devices`,
  ),
  'device-deleted': defineMessage(
    nameFacts,
    (f) => `Deleted device ${f.name}. It leaves the current state within seconds, and its history is kept.`,
  ),
}
