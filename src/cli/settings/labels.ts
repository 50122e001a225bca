import { parseLabel } from '../../base/text/net/labels.ts'
import { UserError } from '../../protocol/messages/exit-status.ts'
import {
  addLabelsRoute,
  deleteImportedLabelsRoute,
  deleteLabelsRoute,
  importLabelsRoute,
} from '../../settings/labels/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readUserFile } from '../core/user-files.ts'
import { parseInventoryLabels } from './labels/inventory-labels.ts'

const splitList = (words: unknown) => String(words).split(/[ ,]/)

/** The commands that change labels. `show labels` is a query. */
export const labelCommands: AdminCommandSpecs = {
  'add label <hostnames> <label>...': {
    summary: 'Set labels on nodes, also before their agents report. They override all other labels',
    values: { label: 'key=value: role=leaf' },
    examples: ['netq add label leaf01,leaf02 role=leaf rack=r1', 'netq add label role=spine site=ams'],
    route: addLabelsRoute,
    body: ({ hostnames, label }) => ({ hostnames, labels: requireDistinctKeys(splitList(label)) }),
  },
  'del label <hostnames> <label-key>...': {
    summary: 'Delete labels that were set with add label',
    values: { 'label-key': 'key of the label: rack' },
    examples: ['netq del label leaf01 rack'],
    route: deleteLabelsRoute,
    body: (args) => ({ hostnames: args.hostnames, keys: splitList(String(args['label-key']).toLowerCase()) }),
  },
  'import labels <file> [map <mapping>...]': {
    summary:
      'Import role, site and rack from the output of ansible-inventory --list, in place of the last import',
    values: {
      file: 'path of the JSON file, or /dev/stdin',
      mapping:
        "a key and its variables or groups: site=datacenter, role=group:leaf,group:spine, 'pod=group:pod_*'",
    },
    examples: [
      'netq import labels inventory.json',
      'netq import labels inventory.json map pod=custom_fields.pod',
    ],
    readsFile: true,
    route: importLabelsRoute,
    // The inventory holds secrets, so only the labels leave this process.
    body({ file, mapping }) {
      const mappings = mapping === undefined ? [] : String(mapping).split(' ')
      const { hosts, warnings } = parseInventoryLabels(String(file), readUserFile(String(file)), mappings)
      // The audit log records the number of hosts, and hides the list.
      return {
        file,
        amount: Object.keys(hosts).length,
        hosts: Object.entries(hosts),
        ...(warnings.length > 0 && { warnings }),
      }
    },
  },
  'del imported-labels': {
    summary: 'Delete all labels that were imported from an inventory',
    route: deleteImportedLabelsRoute,
  },
}

function requireDistinctKeys(labels: string[]): string[] {
  // The grammar has validated each label.
  const keys = labels.map((label) => parseLabel(label)![0])
  const repeated = keys.find((key, i) => keys.indexOf(key) < i)
  if (repeated)
    throw new UserError(`${repeated} is given twice, but a key has one value. Nothing was changed.`)
  return labels
}
