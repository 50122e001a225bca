import { realpathSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { attempt } from '../../base/attempt.ts'
import {
  type ApplyRequest,
  MAX_CONFIGURATION_BYTES,
  SECRET_REFERENCE_PATTERN,
} from '../../settings/framework/configuration.ts'
import { applyConfigurationRoute, exportConfigurationRoute } from '../../settings/framework/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'
import { readSecretFile } from '../core/key-files.ts'
import { readUpload } from '../core/user-files.ts'

/** Reads the secrets with the user's own rights. A variable that is not set leaves the stored secret. */
function resolveReferences(text: string, directory: string): Pick<ApplyRequest, 'secrets' | 'paths'> {
  const secrets = new Map<string, string>()
  const paths = new Map<string, string>()
  const references = text.replace(/(^|\s)#.*/g, '').matchAll(SECRET_REFERENCE_PATTERN)
  for (const [reference, source, name = ''] of references) {
    if (secrets.has(reference)) continue
    if (source === 'file') {
      const path = resolve(directory, name)
      secrets.set(reference, readSecretFile(path))
      // A link with a harmless name may lead to any file. A pipe has no real path.
      paths.set(
        reference,
        attempt(() => realpathSync(path), path),
      )
    } else if (Object.hasOwn(process.env, name)) secrets.set(reference, process.env[name]!)
  }
  return { secrets: [...secrets], paths: [...paths] }
}

export const configurationCommands: AdminCommandSpecs = {
  'export [schema]': {
    summary:
      'Print the configuration that `apply` takes, such as labels, devices and channels, or its JSON Schema',
    examples: ['netq export'],
    route: exportConfigurationRoute,
    body: ({ schema }) => ({ schema }),
  },
  'apply <file> [dry-run] [prune]': {
    summary: 'Show how a configuration file differs, and apply all of it or nothing. Only `prune` deletes',
    values: { file: 'path of a YAML or JSON file, as `netq export` prints it, or - for standard input' },
    examples: ['netq apply netq-config.yml dry-run'],
    readsFile: true,
    route: applyConfigurationRoute,
    body({ file, 'dry-run': dryRun, prune }) {
      const upload = readUpload(String(file), MAX_CONFIGURATION_BYTES, 'Apply one section at a time.')
      return {
        ...upload,
        ...resolveReferences(String(upload.text), dirname(String(file))),
        dryRun,
        prune,
      }
    },
  },
}
