import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { AccountStore } from '../../../../src/app/container/account-store.ts'
import { LogForwarder } from '../../../../src/app/container/log-forwarder.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'container-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

function writeEtc(name: string, files: Record<string, string>): string {
  mkdirSync(join(folder, name))
  for (const [file, text] of Object.entries(files))
    writeFileSync(join(folder, name, file), text, { mode: 0o600 })
  return join(folder, name)
}

it("restores the people's accounts, and keeps the system accounts of a new image", () => {
  const saved = join(folder, 'saved')
  const old = writeEtc('old', {
    passwd: 'redis:x:100:100:::\nalice:x:1000:1000:::\n',
    shadow: 'redis:!:1\nalice:hash:1\n',
    group: 'netq:x:60901:alice,redis\nalice:x:1000:\n',
    gshadow: 'netq:!::alice,redis\nalice:!::\n',
  })
  new AccountStore(old, saved).save()
  const etc = writeEtc('new', {
    passwd: 'valkey:x:100:100:::\ndeleted:x:1001:1001:::\n',
    shadow: 'valkey:!:2\ndeleted:hash:2\n',
    group: 'netq:x:60901:valkey\n',
    gshadow: 'netq:!::valkey\n',
  })
  // The second time is a restart of the same container.
  for (const _ of [1, 2]) {
    new AccountStore(etc, saved).restore()
    expect(
      ['passwd', 'shadow', 'group', 'gshadow'].map((file) => readFileSync(join(etc, file), 'utf8')),
    ).toEqual([
      'valkey:x:100:100:::\nalice:x:1000:1000:::\n',
      'valkey:!:2\nalice:hash:1\n',
      'netq:x:60901:valkey,alice\nalice:x:1000:\n',
      'netq:!::valkey,alice\nalice:!::\n',
    ])
  }
  for (const directory of [etc, saved]) expect(statSync(join(directory, 'shadow')).mode & 0o777).toBe(0o600)
})

it('copies new, complete log lines, also from a new or rotated file', () => {
  const first = join(folder, 'a.log')
  const second = join(folder, 'b.log')
  writeFileSync(first, 'from the last run\n')
  let output = ''
  const forwarder = new LogForwarder([first, second], (text) => {
    output += text
  })
  appendFileSync(first, 'one\ntw')
  forwarder.poll()
  appendFileSync(first, 'o\n')
  writeFileSync(second, 'three\n')
  forwarder.poll()
  writeFileSync(first, 'four\n')
  forwarder.poll()
  expect(output).toBe('a | one\na | two\nb | three\na | four\n')
})
