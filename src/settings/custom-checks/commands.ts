import type { AdminCommandSpecs } from '../../cli/core/command.ts'
import { showCustomChecksRoute } from './routes.ts'

export const customCheckCommands: AdminCommandSpecs = {
  'show checks': {
    summary: 'List the custom checks, and any errors in their files on this server',
    route: showCustomChecksRoute,
  },
}
