import { z } from 'zod'
import { READ_ACCESS_DESCRIPTIONS, READ_ACCESS_MODES } from '../../values/read-access-modes.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'

export const readAccessErrors = withHttpStatus(400, {
  'bad-read-access': fixedMessage('Read access must be enrolled or token. Nothing was changed.'),
})

export const readAccessResults = {
  'read-access-set': defineMessage(
    { mode: z.enum(READ_ACCESS_MODES) },
    (f) => `Read access is now ${f.mode}: ${READ_ACCESS_DESCRIPTIONS[f.mode]}.`,
  ),
  'nodes-need-token': fixedMessage(
    'To create a token: netq add api-token <name>. To enter it on a node: sudo netq config add api-token.',
  ),
}
