import {
  addBlueprintRoute,
  deleteBlueprintRoute,
  showBlueprintRoute,
} from '../../settings/blueprint/routes.ts'
import { MAX_BLUEPRINT_UPLOAD_BYTES } from '../../settings/blueprint/schema.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readUpload } from '../core/user-files.ts'

export const blueprintCommands: AdminCommandSpecs = {
  'add blueprint <file>': {
    summary: 'Set the expected cabling for check topology, from a DOT or JSON file',
    values: { file: 'path of the topology file; DOT edges look like "leaf01":"swp51" -- "spine01":"swp1"' },
    examples: ['netq add blueprint topology.dot'],
    readsFile: true,
    route: addBlueprintRoute,
    body: ({ file }) =>
      readUpload(String(file), MAX_BLUEPRINT_UPLOAD_BYTES, 'Remove everything but the links from the file.'),
  },
  'show blueprint': { summary: 'Show the expected cabling', route: showBlueprintRoute },
  'del blueprint': { summary: 'Delete the expected cabling', route: deleteBlueprintRoute },
}
