import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { type ServerStatus, serverStatuses } from '../../../../src/protocol/messages/server-status.ts'

const documentation = readFileSync(
  join(import.meta.dirname, '../../../../docs/operations/troubleshooting.md'),
  'utf8',
)
/** The sample facts that the documentation uses. */
const facts = {
  percent: 42,
  server: '127.0.0.6',
  by: '127.0.0.5',
  seconds: 7,
  owner: 'root',
  paths: [{ server: '127.0.0.7', port: 6379 }],
}
/** This version never shows these in the Status column. */
const NOT_SHOWN: readonly string[] = ['unknown', 'said']

it.each(serverStatuses.codes.filter((code) => !NOT_SHOWN.includes(code)))(
  'troubleshooting.md documents the status %s',
  (code) => {
    const text = serverStatuses.format({ code, facts } as unknown as ServerStatus)
    const spellings = [`\`${text}\``, `\`${text}: ...\``]
    const rows = documentation.split('\n').filter((line) => line.startsWith('| `'))
    expect(
      rows.filter((row) => spellings.some((name) => row.includes(name))),
      text,
    ).toHaveLength(1)
  },
)
