import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it } from 'vitest'
import { SECTIONS } from '../../../../src/admin/settings/sections.ts'
import { listRestoreItems } from '../../../../src/settings/restore-rules.ts'
import { SETTING_HASHES } from '../../../../src/settings/setting-hashes.ts'
import { SETTING_WRITE_RPCS } from '../../../../src/settings/setting-writes.ts'

const source = resolve(import.meta.dirname, '../../../../src')
const files = readdirSync(source, { recursive: true, encoding: 'utf8' })
  .filter((path) => path.endsWith('.ts'))
  .map((path) => ({ path, text: readFileSync(join(source, path), 'utf8') }))

const isSettingFile = (path: string) => /^((admin|cli)\/)?settings\/|^admin\/uploads\//.test(path)
const listSettingFiles = (code: RegExp) =>
  files.filter(({ path, text }) => isSettingFile(path) && code.test(text)).map(({ path }) => path)

it('only the edit loop sends a setting to the master', () => {
  expect(listSettingFiles(/\b(writeSetting\w*|applySettingEdit)\b|FCALL|redis\.(hset|hdel|del)\b/)).toEqual([
    // It changes which agent owns a hostname, which is no setting.
    'admin/settings/enrollment/accept-agents.ts',
    'admin/settings/framework/edit-loop.ts',
  ])
})

it('one peer call writes every setting', () => {
  const others = ['approval', 'logins', 'tokenUse', 'audit', 'alertAcknowledgment']
  expect(Object.keys(SETTING_WRITE_RPCS)).toEqual(['configuration', ...others])
})

it('the master accepts the hash of every section', () => {
  expect(SECTIONS.filter(({ hash }) => !SETTING_HASHES.has(hash))).toEqual([])
})

it('only the edit loop waits to try an edit again', () => {
  expect(listSettingFiles(/node:timers|Math\.random|instanceof EditConflictError/)).toEqual([
    'admin/settings/framework/edit-loop.ts',
  ])
})

it('other code sends the master only what is no setting', () => {
  const written = files
    .filter(({ path }) => !isSettingFile(path))
    .flatMap(({ text }) =>
      [...text.matchAll(/\bwriteSetting\w*\([^()]*?(?:\(\w*\)[^()]*?)?, '([\w-]+)'/g)].map(([, kind]) =>
        // The records of planned changes are stored like the named settings.
        kind === 'configuration' && text.includes('changeSetting') ? 'change' : kind,
      ),
    )
  expect([...new Set(written)].sort()).toEqual([
    'alertAcknowledgment',
    'audit',
    'change',
    'logins',
    'tokenUse',
  ])
})

it.each(SECTIONS)('a restore takes the section $key from a backup', ({ hash, fields = [undefined] }) => {
  for (const field of fields)
    expect(
      listRestoreItems().find((item) => item.key === `c:${hash}` && item.scalar?.name === field)?.rule,
    ).toBe('adopt')
})
