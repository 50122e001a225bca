import type { AdminCommandSpecs } from '../../cli/core/command.ts'
import { readUpload } from '../../cli/core/user-files.ts'
import { MAX_INTENT_UPLOAD_BYTES } from './schema.ts'

export const intentCommands: AdminCommandSpecs = {
  'config ts add intent <file>': {
    summary: 'Declare what must reach what, what never may, and which addresses are anycast',
    values: { file: 'path of a YAML file with named rules; it replaces all earlier rules' },
    examples: ['netq config ts add intent intent.yml'],
    readsFile: true,
    path: '/v1/intent/add',
    body: ({ file }) =>
      readUpload(String(file), MAX_INTENT_UPLOAD_BYTES, 'Replace long lists with labels or prefixes.'),
  },
  'config ts show intent': { summary: 'Show the declared intent, as a file', path: '/v1/intent/show' },
  'config ts del intent': { summary: 'Delete the declared intent', path: '/v1/intent/delete' },
}
