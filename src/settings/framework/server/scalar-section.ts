import { z } from 'zod'
import { CONFIGURABLE_SETTINGS } from '../configuration-edit.ts'
import type { ScalarSetting } from '../scalar-setting.ts'
import { describeChoice } from './field-schemas.ts'
import type { Section } from './section.ts'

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
    CONFIGURABLE_SETTINGS.filter(({ name }) => listChanged(settingsSection).includes(name)).map(
      ({ name, redisFunction }) => [redisFunction, after(settingsSection).get(name)!],
    ),
}
