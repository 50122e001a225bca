import type { AdminCommandSpecs } from '../../cli/core/command.ts'

export const customCheckCommands: AdminCommandSpecs = {
  'config ts show checks': {
    summary: 'List the custom checks, and any errors in their files on this server',
    path: '/v1/checks/show',
  },
}
