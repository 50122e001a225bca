import { z } from 'zod'
import { netqFileSchema, readNetqConfig } from '../../src/base/config/netq-yml.ts'
import { NVIDIA_SECTIONS } from '../../src/base/config/yaml-validation.ts'
import { resolvePaths } from '../../src/base/platform/paths.ts'
import { parseNotifierSections } from '../../src/notifier/config/parse.ts'
import { notifierFileSchema } from '../../src/settings/notifier/schema.ts'
import {
  CONFIG_SECTIONS,
  type ConfigSection,
  type Defaults,
  type KeyDescription,
} from './configuration-keys.ts'
import {
  bullets,
  code,
  codeBlock,
  codeList,
  linkToHeading,
  page,
  prose,
  requireDescriptions,
  table,
} from './markdown.ts'

export async function renderConfigurationPage(): Promise<string> {
  const keys = listParserKeys()
  const described = CONFIG_SECTIONS.flatMap((section) => [
    ...(section.level === 2 && keys.has(section.title) ? [section.title] : []),
    ...section.paths.flatMap((path) => Object.keys(section.keys).map((key) => `${path}.${key}`)),
  ])
  requireDescriptions('netq.yml key', [...keys.keys()], described)
  const defaults: Defaults = {
    ...(await readNetqConfig(resolvePaths('/nonexistent'))),
    notifier: (await parseNotifierSections('', 'netq.yml')).settings,
  }
  return page(
    'Configuration reference',
    prose(`netq reads \`/etc/netq/netq.yml\`, and then \`/etc/netq/config.d/*.yml\` in name order. A later file
      overrides an earlier one key by key. Every file and every section is optional. An unknown key or an
      invalid value is an error, which is reported with its file and line. [YAML files](yaml.md) describes the
      accepted file names and spellings, and how a \`netq.yml\` of NVIDIA NetQ is read.

      The \`netq config\` [commands](cli.md) edit the agent and notifier sections for you. Cluster membership,
      limits, history retention and tokens are not in these files: set them with \`netq set\` and \`netq add\`.

      A duration is a number with the unit \`s\`, \`m\`, \`h\`, \`d\` or \`w\`, such as \`30m\` or \`1d12h\`. The
      examples on this page together form a valid \`netq.yml\`.`),
    bullets(CONFIG_SECTIONS.filter(({ level }) => level === 2).map(({ title }) => linkToHeading(title))),
    CONFIG_SECTIONS.flatMap((section) => renderSection(section, keys, defaults)),
  )
}

function renderSection(
  { title, level, intro, paths, keys, example }: ConfigSection,
  schemas: ReadonlyMap<string, z.ZodType>,
  defaults: Defaults,
): string[] {
  const rows = Object.entries(keys).map(([key, description]) => {
    const schema = schemas.get(`${paths[0]}.${key}`)!
    const type = description.type ?? describeType(unwrap(schema))
    return [code(key), type, describeDefault(schema, description, defaults), description.meaning]
  })
  return [
    `${'#'.repeat(level)} ${title}`,
    prose(intro),
    table(['Key', 'Type', 'Default', 'Meaning'], rows),
    example ? codeBlock('yaml', example) : '',
  ]
}

/**
 * Lists every key that the parsers accept, such as `netq-agent.port`. A list adds nothing to the path of its
 * entries, except for the `type` of an integration: `notifier-integrations.slack.tag`.
 */
function listParserKeys(): Map<string, z.ZodType> {
  const keys = [netqFileSchema(z), notifierFileSchema(z)].flatMap((schema) => listKeys(schema, ''))
  return new Map(keys.filter(([key]) => !NVIDIA_SECTIONS.includes(key)))
}

function listKeys(wrapped: z.ZodType, prefix: string): [string, z.ZodType][] {
  const schema = unwrap(wrapped)
  if (schema instanceof z.ZodArray) return listKeys(schema.element as z.ZodType, prefix)
  if (schema instanceof z.ZodDiscriminatedUnion) {
    const options = schema.options as z.ZodObject[]
    return options.flatMap((option) => listKeys(option, `${prefix}${option.shape.type.value}.`))
  }
  if (schema instanceof z.ZodUnion)
    return (schema.options as z.ZodType[]).flatMap((option) => listKeys(option, prefix))
  if (!(schema instanceof z.ZodObject)) return []
  return Object.entries<z.ZodType>(schema.shape).flatMap(([key, value]) => [
    [prefix + key, value],
    ...listKeys(value, `${prefix}${key}.`),
  ])
}

/** Returns the schema of the value as it is written in the file. */
function unwrap(schema: z.ZodType): z.ZodType {
  if (schema instanceof z.ZodPipe) return unwrap(schema.in as z.ZodType)
  return 'innerType' in schema.def ? unwrap(schema.def.innerType as z.ZodType) : schema
}

function describeType(schema: z.ZodType): string {
  if (schema instanceof z.ZodNumber) return `integer, ${schema.minValue} to ${schema.maxValue}`
  if (schema instanceof z.ZodLiteral) return codeList([...schema.values].map(String))
  return schema instanceof z.ZodArray ? 'list' : schema instanceof z.ZodObject ? 'mapping' : schema.type
}

function describeDefault(schema: z.ZodType, { fallback }: KeyDescription, defaults: Defaults): string {
  const omitted = schema.safeParse(undefined)
  if (!omitted.success) return 'required'
  if (typeof fallback === 'string') return fallback
  const value = fallback?.(defaults) ?? omitted.data
  if (value === undefined) return 'none'
  return code(Array.isArray(value) ? `[${value.join(', ')}]` : String(value))
}
