import { showCustomChecksRoute } from '../../settings/custom-checks/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

export const customCheckCommands: AdminCommandSpecs = {
  'show checks': {
    summary: 'List the custom checks, and any errors in their files on this server',
    route: showCustomChecksRoute,
  },
}
