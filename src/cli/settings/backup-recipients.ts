import { backupRecipientRoutes } from '../../settings/record-routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { NAME_HELP } from './value-help.ts'

export const backupRecipientCommands: AdminCommandSpecs = {
  'add backup-recipient <name> key <public-key>': {
    summary: 'Encrypt the backups of all servers to this age public key',
    values: {
      name: NAME_HELP,
      'public-key': 'an age public key (age1...), as printed by age-keygen',
    },
    examples: [
      'netq add backup-recipient vault key age1xsvr93nvusnthtahz9jk3gr36gcygvx72n7exdjw5ce0gxfae5ksgaxhw3',
    ],
    route: backupRecipientRoutes.add,
    body: (args) => ({ name: args.name, recipient: args['public-key'] }),
  },
  'show backup-recipient': {
    summary: 'List the public keys to which backups are encrypted',
    route: backupRecipientRoutes.show,
  },
  'del backup-recipient <name>': {
    summary: 'Stop encrypting new backups to this public key',
    values: { name: { description: 'recipient name', completeFrom: 'recipients' } },
    route: backupRecipientRoutes.delete,
    body: ({ name }) => ({ name }),
  },
}
