import { parseTime } from '../../base/text/parse/time.ts'
import { snapshotRoutes } from '../../settings/record-routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

const SNAPSHOT_HELP = 'up to 64 letters, digits, dots, dashes or underscores, starting with a letter'

export const snapshotCommands: AdminCommandSpecs = {
  'add snapshot <name> [<time>]': {
    summary: 'Save a named snapshot of the current or an earlier time, for use in any time argument',
    values: { name: SNAPSHOT_HELP },
    examples: ['netq add snapshot before-upgrade', 'netq add snapshot outage 2h'],
    route: snapshotRoutes.add,
    body: ({ name, time }) => ({ name, time: time && parseTime(String(time), Date.now()) }),
  },
  // History already holds the state, so a snapshot only records the time.
  'check all save <name>': {
    summary: 'Save a snapshot as a baseline for later comparison: netq check all against <name>',
    values: { name: SNAPSHOT_HELP },
    examples: ['netq check all save before-upgrade'],
    route: snapshotRoutes.add,
    body: ({ name }) => ({ name }),
  },
  'show snapshot': {
    summary: 'List the snapshots, oldest first',
    route: snapshotRoutes.show,
  },
  'del snapshot <name>': {
    summary: 'Delete a snapshot. History is not affected',
    values: { name: { description: 'snapshot name', completeFrom: 'snapshots' } },
    route: snapshotRoutes.delete,
    body: ({ name }) => ({ name }),
  },
}
