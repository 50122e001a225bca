import { z } from 'zod'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { numberFactSchema, safeTextSchema, textListSchema } from '../../values/schemas.ts'
import { defineMessage, fixedMessage, withHttpStatus } from '../catalog.ts'

/** The first few of `count` nodes. */
const nodeList = { hosts: textListSchema, count: numberFactSchema }
const formatNodes = ({ hosts, count }: { readonly hosts: readonly string[]; readonly count: number }) =>
  count === 1 ? hosts[0] : `${count} nodes (${hosts.join(', ')}${count > hosts.length ? ', ...' : ''})`

export const labelErrors = {
  ...withHttpStatus(404, {
    'no-node-to-label': defineMessage(
      { pattern: safeTextSchema },
      (f) =>
        `No node matches ${f.pattern}. Nothing was changed. To label a node before its agent reports, give its exact name.`,
    ),
    'no-label': defineMessage(
      { key: safeTextSchema, hostnames: safeTextSchema },
      (f) =>
        `No label ${f.key} was set on ${f.hostnames} with add label. Nothing was changed. Any other label must be removed at its source, the inventory or the node's netq.yml. To see the sources: netq show labels`,
    ),
  }),
  ...withHttpStatus(409, {
    'many-labels': defineMessage(
      { hostname: safeTextSchema, limit: numberFactSchema },
      (f) =>
        `${f.hostname} would exceed the limit of ${f.limit} labels. Nothing was changed. Delete one first: netq del label ${f.hostname} <key>`,
    ),
    'large-labels': fixedMessage(
      'The labels would exceed the limit of four million characters. Nothing was changed. Import fewer hosts or keys.',
    ),
    'labels-changed': fixedMessage(
      'The labels are being changed on another server, or this server lags behind the master. Nothing was changed. Try again, on the master.',
    ),
  }),
}

export const labelResults = {
  'labels-added': defineMessage(
    { labels: safeTextSchema, ...nodeList },
    (f) => `Set ${f.labels} on ${formatNodes(f)}.`,
  ),
  'labels-deleted': defineMessage(
    { keys: textListSchema, ...nodeList },
    (f) => `Deleted ${f.keys.join(', ')} from ${formatNodes(f)}.`,
  ),
  'labels-imported': defineMessage(
    {
      hosts: numberFactSchema,
      keys: z.array(z.object({ key: safeTextSchema, hosts: numberFactSchema })).readonly(),
      added: numberFactSchema,
      changed: numberFactSchema,
      removed: numberFactSchema,
    },
    (f) =>
      `Imported the labels of ${pluralize(f.hosts, 'host')} (${f.keys.map(({ key, hosts }) => `${key}: ${hosts}`).join(', ')}): ` +
      `${f.added} added, ${f.changed} changed, ${f.removed} removed. To list them: netq show labels`,
  ),
  'labels-import-deleted': defineMessage(
    { hosts: numberFactSchema },
    (f) => `Deleted the imported labels of ${pluralize(f.hosts, 'host')}.`,
  ),
  'labels-waiting': defineMessage(
    nodeList,
    (f) => `No agent has reported yet for ${formatNodes(f)}. The labels apply once one does.`,
  ),
  'labels-ambiguous': defineMessage(
    nodeList,
    (f) =>
      `Warning: the labels do not apply to ${formatNodes(f)}. The names are ambiguous without a domain; use those in: netq show agents`,
  ),
  'labels-not-imported': defineMessage(nodeList, (f) => `The inventory has no labels for ${formatNodes(f)}.`),
  'labels-overridden': defineMessage(
    nodeList,
    (f) => `Labels set with add label override the inventory on ${formatNodes(f)}.`,
  ),
  'labels-warning': defineMessage({ warning: safeTextSchema }, (f) => `Warning: ${f.warning}`),
  'selector-matches': defineMessage(
    { selector: safeTextSchema, nodes: numberFactSchema, of: numberFactSchema },
    (f) =>
      f.nodes === 0
        ? `Warning: no node matches ${f.selector}, so this has no effect until one does. To list the labels: netq show labels`
        : `${f.selector} now matches ${f.nodes} of ${pluralize(f.of, 'node')}.`,
  ),
}
