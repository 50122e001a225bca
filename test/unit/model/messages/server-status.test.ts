import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { type ServerStatus, serverStatuses } from '../../../../src/model/messages/server-status.ts'

const page = readFileSync(join(import.meta.dirname, '../../../../docs/operations.md'), 'utf8')
/** What stands in the words of some of them, as the page has it. */
const facts = { percent: 42, server: '127.0.0.6', by: '127.0.0.5', seconds: 7 }
/** Not in the column Status of this version. */
const NOT_SHOWN: readonly string[] = ['unknown', 'said']

it.each(serverStatuses.codes.filter((code) => !NOT_SHOWN.includes(code)))(
  'operations.md says what the status %s means, and what to do',
  (code) => {
    const words = serverStatuses.format({ code, facts } as unknown as ServerStatus)
    const named = [`\`${words}\``, `\`${words}: ...\``]
    const rows = page.split('\n').filter((line) => line.startsWith('| `'))
    expect(
      rows.filter((row) => named.some((name) => row.includes(name))),
      words,
    ).toHaveLength(1)
  },
)
