import { z } from 'zod'
import { SCALAR_SETTINGS } from '../../../settings/scalar-settings.ts'
import { describeChoice } from './field-schemas.ts'
import type { Section } from './section.ts'

/** Access control is in no configuration file, for the same reason that it is in no restore. */
const CONFIGURABLE_SETTINGS = SCALAR_SETTINGS.filter(({ restore }) => restore === 'adopt')
/** Every export of release 0.5.0 has these. */
const DELETED_SETTINGS = ['alert-notifications', 'alert-severity', 'flap-hold']

export const settingsSection: Section<string> = {
  key: 'settings',
  noun: 'setting',
  summary: 'Probes, flow learning and passive loss detection.',
  hash: 'cluster',
  fields: CONFIGURABLE_SETTINGS.map(({ name }) => name),
  schema: z.strictObject(
    Object.fromEntries(
      CONFIGURABLE_SETTINGS.map((setting) => [
        setting.name,
        describeChoice(setting.name, setting.values).describe(setting.commands.set).optional(),
      ]),
    ),
  ),
  findMistake: (_, name) =>
    DELETED_SETTINGS.includes(name) ? 'this setting no longer exists. Remove it from the file' : undefined,
  read: (cluster) =>
    new Map(CONFIGURABLE_SETTINGS.map((one) => [one.name, cluster[one.name] ?? one.default])),
  complete(objects, before) {
    for (const [name, value] of before) if (!objects.has(name)) objects.set(name, value)
  },
  write: ({ after, listChanged }) =>
    listChanged(settingsSection).map((field) => ({
      hash: 'cluster',
      field,
      text: after(settingsSection).get(field)!,
    })),
}
