import { addIntentRoute, deleteIntentRoute, showIntentRoute } from '../../settings/intent/routes.ts'
import { MAX_INTENT_UPLOAD_BYTES } from '../../settings/intent/schema.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readUpload } from '../core/user-files.ts'

export const intentCommands: AdminCommandSpecs = {
  'add intent <file>': {
    summary: 'Declare what must reach what, what never may, and which addresses are anycast',
    values: { file: 'path of a YAML file with named rules; it replaces all earlier rules' },
    examples: ['netq add intent intent.yml'],
    readsFile: true,
    route: addIntentRoute,
    body: ({ file }) =>
      readUpload(String(file), MAX_INTENT_UPLOAD_BYTES, 'Replace long lists with labels or prefixes.'),
  },
  'show intent': { summary: 'Show the declared intent, as a file', route: showIntentRoute },
  'del intent': { summary: 'Delete the declared intent', route: deleteIntentRoute },
}
