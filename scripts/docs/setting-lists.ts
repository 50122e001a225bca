import { dirname, join, relative } from 'node:path'
import { readFileIfExists } from '../../src/base/platform/files.ts'
import { SETTING_NAMES } from '../../src/settings/index.ts'

const SOURCE_PATH = join(import.meta.dirname, '../../src')
const HEADER = '// Generated from src/settings/index.ts by `npm run docs`. Do not edit.'

/** One exported constant of a generated file. */
interface SettingList {
  readonly name: string
  /** The file below `src` that is searched. `*` stands for the name of each setting. */
  readonly file: string
  /** Finds the exports that belong in the list. Its group is the export's name. */
  readonly pattern: RegExp
  /** If true, the exports are objects, and are merged into one. */
  readonly isMerged?: true
}

const LISTS_BY_FILE: Readonly<Record<string, readonly SettingList[]>> = {
  'settings/scalar-settings.generated.ts': [
    {
      name: 'scalarSettings',
      file: 'settings/*/schema.ts',
      pattern: /^export const (\w+) = defineScalarSetting\(/gm,
    },
  ],
  'settings/stored-settings.generated.ts': [
    {
      name: 'storedSettings',
      file: 'settings/*/schema.ts',
      pattern: /^export const (\w+): (?:NamedSetting\w+|SettingStorage)</gm,
    },
  ],
  'protocol/messages/settings/all.generated.ts': [
    {
      name: 'settingErrors',
      file: 'protocol/messages/settings/*.ts',
      pattern: /^export const (\w+Errors)\b/gm,
      isMerged: true,
    },
    {
      name: 'settingResults',
      file: 'protocol/messages/settings/*.ts',
      pattern: /^export const (\w+Results)\b/gm,
      isMerged: true,
    },
  ],
  'admin/settings/handlers.generated.ts': [
    {
      name: 'settingHandlers',
      file: 'admin/settings/*/handlers.ts',
      pattern: /^export function (register\w+Routes)\(/gm,
    },
    {
      name: 'scalarSettingHooks',
      file: 'admin/settings/*/section.ts',
      pattern: /^export const (\w+): ScalarSettingHooks\b/gm,
    },
  ],
  'admin/settings/sections.generated.ts': [
    {
      name: 'settingSections',
      file: 'admin/settings/*/section.ts',
      pattern: /^export const (\w+Section)\b/gm,
    },
  ],
  'settings/section-forms.generated.ts': [
    { name: 'settingForms', file: 'settings/*/section-form.ts', pattern: /^export const (\w+Form)\b/gm },
  ],
  'cli/settings/commands.generated.ts': [
    { name: 'settingCommands', file: 'cli/settings/*.ts', pattern: /^export const (\w+Commands)\b/gm },
  ],
}

/** Reads the source as text, because importing it would load the lists that are being replaced. */
function findExports({ file, pattern }: SettingList): { name: string; path: string }[] {
  return SETTING_NAMES.flatMap((setting) => {
    const path = file.replace('*', setting)
    const source = readFileIfExists(join(SOURCE_PATH, path)) ?? ''
    return [...source.matchAll(pattern)].map((match) => ({ name: match[1]!, path }))
  })
}

function renderConstant(list: SettingList): string {
  const items = findExports(list).map(({ name }) => `  ${list.isMerged ? '...' : ''}${name},\n`)
  const body = list.isMerged ? `{\n${items.join('')}}` : `[\n${items.join('')}]`
  return `export const ${list.name} = ${body}\n`
}

function renderFile(file: string, lists: readonly SettingList[]): string {
  const imports = lists.flatMap(findExports).map(({ name, path }) => {
    const specifier = relative(dirname(file), path)
    return `import { ${name} } from './${specifier}'\n`
  })
  return [`${HEADER}\n${imports.join('')}`, ...lists.map(renderConstant)].join('\n')
}

/** The renderer of each generated list, by its path in the repository. */
export const GENERATED_SETTING_LISTS: Readonly<Record<string, () => string>> = Object.fromEntries(
  Object.entries(LISTS_BY_FILE).map(([file, lists]) => [`src/${file}`, () => renderFile(file, lists)]),
)
