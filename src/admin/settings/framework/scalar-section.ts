import { z } from 'zod'
import type { ScalarSetting } from '../../../settings/framework/scalar-setting.ts'
import { SCALAR_SETTINGS } from '../../../settings/scalar-settings.ts'
import { describeChoice } from './field-schemas.ts'
import type { Section } from './section.ts'

/** Access control is in no configuration file, for the same reason that it is in no restore. */
const CONFIGURABLE_SETTINGS = SCALAR_SETTINGS.filter(({ restore }) => restore === 'adopt')

const describeSetting = ({ commands }: ScalarSetting): string =>
  'set' in commands ? commands.set : Object.values(commands.byValue)[0]!.summary

export const settingsSection: Section<string> = {
  key: 'settings',
  noun: 'setting',
  summary: 'Probes, flow learning, passive loss detection, and how alerts are sent.',
  hash: 'cluster',
  fields: CONFIGURABLE_SETTINGS.map(({ name }) => name),
  schema: z.strictObject(
    Object.fromEntries(
      CONFIGURABLE_SETTINGS.map((setting) => [
        setting.name,
        describeChoice(setting.name, setting.values).describe(describeSetting(setting)).optional(),
      ]),
    ),
  ),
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
