import { z } from 'zod'
import { ENROLLMENT_MODE_DESCRIPTIONS, ENROLLMENT_MODES } from '../../values/enrollment-modes.ts'
import { safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'
import { defineDuplicateName, defineTooMany, defineUnknownName, nameFacts } from './shared-wording.ts'

export const enrollmentErrors = {
  ...withHttpStatus(400, {
    'bad-agent-fingerprint': defineMessage(
      { fingerprint: safeTextSchema },
      (f) =>
        `Invalid agent fingerprint ${f.fingerprint}: expected a value such as 3F0A-915C-D277-08EE. Nothing was changed. To see an agent's fingerprint, run on its node: netq config show server`,
    ),
    'fingerprint-of-several': defineMessage(
      { hostname: safeTextSchema },
      (f) =>
        `A fingerprint identifies a single agent, so it cannot be used with the pattern ${f.hostname}. Nothing was changed.`,
    ),
    'bad-choice': fixedMessage('The enrollment mode must be open, token or approve. Nothing was changed.'),
  }),
  ...withHttpStatus(404, {
    'no-enrolment-token': defineUnknownName('enrollment token', 'tokens', 'enrollment'),
    'no-agent-to-revoke': defineMessage(
      { hostname: safeTextSchema },
      (f) =>
        `No agent has the hostname ${f.hostname}. Nothing was changed. To list the hosts: netq show agents`,
    ),
  }),
  ...withHttpStatus(409, {
    'enrolment-token-taken': defineDuplicateName('Enrollment token', 'tokens', 'enrollment'),
    'many-enrolment-tokens': defineTooMany('enrollment tokens', 'enrollment-token'),
  }),
}

export const enrollmentResults = {
  'enrolment-token-made': defineMessage(
    { name: safeTextSchema, token: safeTextSchema },
    (f) =>
      `Created enrollment token ${f.name}. It will not be shown again. To use it on a new node: netq config add server <servers> token <token>`,
  ),
  'agent-revoked': defineMessage(
    { hostnames: textListSchema },
    (f) =>
      `Revoked the agent of ${f.hostnames.join(', ')}. The data is kept. If the node has an enrollment token, delete that too, or it can enroll under another name. To admit an agent again: netq accept agent <hostname>`,
  ),
  'enrolment-token-deleted': defineMessage(
    nameFacts,
    (f) => `Deleted enrollment token ${f.name}. Hosts that enrolled with it are not affected.`,
  ),
  'enrolment-set': defineMessage(
    { enrolment: z.enum(ENROLLMENT_MODES) },
    (f) => `${ENROLLMENT_MODE_DESCRIPTIONS[f.enrolment]} Enrolled hosts are not affected.`,
  ),
}
