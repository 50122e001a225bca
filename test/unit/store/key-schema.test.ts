import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { STORED_SETTINGS } from '../../../src/settings/registry.ts'
import { SCALAR_SETTINGS } from '../../../src/settings/scalar-settings.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'

const directory = join(import.meta.dirname, '../../../src/store/lua')
const read = (file: string) => readFileSync(join(directory, file), 'utf8')
const [, , ...lines] = /^--\[\[.*?(?=\n\]\])/ms.exec(read('prelude.lua'))![0].split('\n')
const rows = lines.map((line) =>
  line
    .split('|')
    .map((cell) => cell.trim())
    .slice(1),
)
/** Converts `DATA agent:<host>` to `d:agent:`. */
const toKeyStart = (key: string) => key.replace('DATA ', 'd:').replace('CONTROL ', 'c:').replace(/<.*/, '')

it('each row of the key schema in prelude.lua is one line of four cells', () => {
  expect(lines.filter((line) => !/^(\| [^|]+){4}$/.test(line))).toEqual([])
})

/** These have a row of their own. The row `CONTROL <setting>` stands for all later named settings. */
const DESCRIBED_SETTING_KEYS = [
  ...['tokens', 'recipients', 'sso', 'planned-changes', 'snapshots'],
  ...['sites', 'acceptances', 'validations', 'thresholds'],
]
const documented = rows.flatMap(([key]) => (key && key !== 'CONTROL <setting>' ? [toKeyStart(key)] : []))

it('the key schema lists exactly the keys that the code uses', () => {
  const lua = globSync('*.lua', { cwd: directory }).map(read).join('\n')
  const inLua = [...lua.matchAll(/(DATA|CONTROL) \.\. '([\w:-]+)'/g)].map(([, area, name]) =>
    toKeyStart(`${area} ${name}`),
  )
  const { control, staged: _, ...keys } = buildStoreKeys('')
  const inReaders = Object.values(keys).map((key) =>
    toKeyStart(typeof key === 'string' ? key : key('<', '<')),
  )
  const described = STORED_SETTINGS.filter(({ key }) => DESCRIBED_SETTING_KEYS.includes(key))
  expect(new Set(documented)).toEqual(
    new Set([...inLua, ...inReaders, ...described.map(({ key }) => control(key))]),
  )
})

it('no named setting takes a key that is in use', () => {
  const later = STORED_SETTINGS.filter(({ key }) => !DESCRIBED_SETTING_KEYS.includes(key))
  expect(later.filter(({ key }) => documented.includes(`c:${key}`))).toEqual([])
  expect(new Set(STORED_SETTINGS.map(({ key }) => key)).size).toBe(STORED_SETTINGS.length)
})

it('no scalar setting overwrites another field of the cluster hash', () => {
  const first = rows.findIndex(([key]) => key === 'CONTROL cluster')
  const end = rows.findIndex(([key], index) => index > first && key)
  const fields = rows.slice(first, end).flatMap(([, , names]) => names!.split(' '))
  expect(fields).toContain('servers')
  expect(SCALAR_SETTINGS.filter(({ name }) => fields.includes(name))).toEqual([])
})
