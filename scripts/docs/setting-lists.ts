import { join } from 'node:path'
import { readFileIfExists } from '../../src/base/platform/files.ts'
import { SETTING_DIRECTORIES } from '../../src/settings/index.ts'

const SETTINGS_PATH = join(import.meta.dirname, '../../src/settings')
const HEADER = '// Generated from ../index.ts by `npm run docs`. Do not edit.'

/** One exported constant of a generated file. */
interface SettingList {
  readonly name: string
  /** The file of a setting's directory that is searched. */
  readonly file: string
  /** Finds the exports that belong in the list. Its group is the export's name. */
  readonly pattern: RegExp
  /** If true, the exports are objects, and are merged into one. */
  readonly isMerged?: true
}

const LISTS_BY_FILE: Readonly<Record<string, readonly SettingList[]>> = {
  'scalar-settings.ts': [
    { name: 'scalarSettings', file: 'schema.ts', pattern: /^export const (\w+) = defineScalarSetting\(/gm },
  ],
  'stored-settings.ts': [
    {
      name: 'storedSettings',
      file: 'schema.ts',
      pattern: /^export const (\w+): (?:NamedSetting\w+|SettingStorage)</gm,
    },
  ],
  'messages.ts': [
    { name: 'settingErrors', file: 'messages.ts', pattern: /^export const (\w+Errors)\b/gm, isMerged: true },
    {
      name: 'settingResults',
      file: 'messages.ts',
      pattern: /^export const (\w+Results)\b/gm,
      isMerged: true,
    },
  ],
  'handlers.ts': [
    {
      name: 'settingHandlers',
      file: 'server/handlers.ts',
      pattern: /^export function (register\w+Routes)\(/gm,
    },
    {
      name: 'scalarSettingHooks',
      file: 'section.ts',
      pattern: /^export const (\w+): ScalarSettingHooks\b/gm,
    },
  ],
  'sections.ts': [{ name: 'settingSections', file: 'section.ts', pattern: /^export const (\w+Section)\b/gm }],
  'section-forms.ts': [
    { name: 'settingForms', file: 'section-form.ts', pattern: /^export const (\w+Form)\b/gm },
  ],
  'commands.ts': [
    { name: 'settingCommands', file: 'commands.ts', pattern: /^export const (\w+Commands)\b/gm },
  ],
}

/** Reads the source as text, because importing it would load the lists that are being replaced. */
function findExports({ file, pattern }: SettingList): { name: string; path: string }[] {
  return SETTING_DIRECTORIES.flatMap((directory) => {
    const path = `${directory}/${file}`
    const source = readFileIfExists(join(SETTINGS_PATH, path)) ?? ''
    return [...source.matchAll(pattern)].map((match) => ({ name: match[1]!, path }))
  })
}

function renderConstant(list: SettingList): string {
  const items = findExports(list).map(({ name }) => `  ${list.isMerged ? '...' : ''}${name},\n`)
  const body = list.isMerged ? `{\n${items.join('')}}` : `[\n${items.join('')}]`
  return `export const ${list.name} = ${body}\n`
}

function renderFile(lists: readonly SettingList[]): string {
  const imports = lists.flatMap(findExports).map(({ name, path }) => `import { ${name} } from '../${path}'\n`)
  return [`${HEADER}\n${imports.join('')}`, ...lists.map(renderConstant)].join('\n')
}

/** The renderer of each generated list, by its path in the repository. */
export const GENERATED_SETTING_LISTS: Readonly<Record<string, () => string>> = Object.fromEntries(
  Object.entries(LISTS_BY_FILE).map(([file, lists]) => [
    `src/settings/generated/${file}`,
    () => renderFile(lists),
  ]),
)
