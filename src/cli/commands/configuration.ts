import { dirname, resolve } from 'node:path'
import { INSTALL_LINE_PATH } from '../../contracts/protocol/node-setup.ts'
import {
  APPLY_PATH,
  EXPORT_PATH,
  MAX_CONFIGURATION_BYTES,
  SECRET_REFERENCE_PATTERN,
} from '../../contracts/settings/configuration.ts'
import { parseDuration } from '../../text/parse/time.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readKeyFile } from '../core/key-files.ts'
import { readUpload } from './cluster-settings.ts'

/** Reads the secrets with the user's own rights. A variable that is not set leaves the stored secret. */
function resolveReferences(text: string, directory: string): [string, string][] {
  const references = text.replace(/(^|\s)#.*/g, '').matchAll(SECRET_REFERENCE_PATTERN)
  return [...references].flatMap(([reference, source, name = '']) => {
    // The line break that ends a file of one line is no part of the secret.
    const secret =
      source === 'env'
        ? process.env[name]
        : readKeyFile(resolve(directory, name)).replace(/^(.*)\r?\n$/, '$1')
    return secret === undefined ? [] : [[reference, secret]]
  })
}

export const configurationCommands: AdminCommandSpecs = {
  'setup node [address <ip>] [expires <span>]': {
    summary: 'Print the line that installs, enrolls and upgrades the agent of a node',
    values: {
      ip: 'address at which the nodes reach this server',
      span: 'lifetime of its token (default: 1d)',
    },
    path: INSTALL_LINE_PATH,
    body: ({ ip, span }) => ({ address: ip, forMs: span && parseDuration(String(span)) }),
  },
  'export [schema]': {
    summary:
      'Print the labels, intent, devices, thresholds, channels, filters and settings as one file, or its JSON Schema',
    examples: ['netq export'],
    path: EXPORT_PATH,
    body: ({ schema }) => ({ schema }),
  },
  'apply <file> [dry-run] [prune]': {
    summary: 'Show how a configuration file differs, and apply all of it or nothing. Only `prune` deletes',
    values: { file: 'path of a YAML or JSON file, as `netq export` prints it' },
    examples: ['netq apply netq-config.yml dry-run'],
    readsFile: true,
    path: APPLY_PATH,
    body({ file, 'dry-run': dryRun, prune }) {
      const upload = readUpload(String(file), MAX_CONFIGURATION_BYTES, 'Apply one section at a time.')
      return {
        ...upload,
        secrets: resolveReferences(String(upload.text), dirname(String(file))),
        dryRun,
        prune,
      }
    },
  },
  'del channel <integration>': {
    summary: 'Delete a notification channel of any type',
    values: { integration: { description: 'name of the channel', completeFrom: 'integrations' } },
    path: APPLY_PATH,
    body: ({ integration }) => ({ do: 'delete', what: 'channels', name: integration }),
  },
}
