import { describe, expect, it } from 'vitest'
import { runCommandLine } from '../../../src/cli/main.ts'
import { toObjectForm } from '../../../src/cli/parse/object-forms.ts'
import { listRepoFiles, readRepoFile } from '../../support/markdown.ts'

/** Lists the commands that have a short form, but are spelled with `config ts`. */
function findLongForms(text: string): string[] {
  const found = [...text.matchAll(/(?<=netq (?:--on \S+ )?|`)config ts(?: [a-z][\w-]*){2,3}/g)]
  return found.map(([command]) => command).filter((command) => toObjectForm(command) !== command)
}

/** The integration key is PagerDuty's term. `notifier` is right for the daemon, but not for a channel. */
const RETIRED_WORD =
  /(?<=[a-z,.:] )[iI]ntegrations?(?![\w-]| key)|<integration>|\b(?:slack|pagerduty|webhook|email) notifiers?\b|\bnetq (?:add|del) notifier (?:slack|pagerduty|webhook|email|alertmanager|filter)|\bnetq show notifier/gi

const findOutdatedTerms = (text: string) => [...findLongForms(text), ...(text.match(RETIRED_WORD) ?? [])]

const COMMENT = /\/\*[\s\S]*?\*\/|(?<=^|\s)(\/\/|--) .*/g
const STRING = /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`|(?<=>)[^<>{}=;()]+(?=<)/g
/** The audit log keeps the released names of its actions, which programs match. */
const AUDIT_NAME = /[aA]uditName: .*|action="netq .*/g
/** Usage lines and examples are declared in their long form. The test of the help covers what they print. */
const DECLARATION =
  /^\s*\[?['`](?:config ts|del channel|\$\{ADD\}) .*|examples: \[[\s\S]*?\],$|'<integration>'/gm

function readTextForPeople(file: string): string {
  const text = readRepoFile(file).replace(AUDIT_NAME, '')
  if (file.endsWith('.md')) return text.replace(/\s+/g, ' ')
  return (text.replace(COMMENT, '').replace(DECLARATION, '').match(STRING) ?? []).join('\n')
}

/** These describe the source or other products, or define the short forms. */
const EXEMPT = /^docs\/(development\/|comparison\.md)|\/object-forms\.ts$/

it('messages, the console and the manual use the short forms, and call a channel a channel', () => {
  const files = listRepoFiles().filter(
    (file) => /^((src|web)\/.*\.(tsx?|lua)|(docs\/.*|README|SECURITY)\.md)$/.test(file) && !EXEMPT.test(file),
  )
  expect(files.length).toBeGreaterThan(500)
  const found = files.flatMap((file) =>
    findOutdatedTerms(readTextForPeople(file)).map((term) => `${file}: ${term}`),
  )
  expect(found).toEqual([])
})

it.each([
  'help verbose',
  'example check schedule',
  'example history',
  'test channel',
  'test channel --help',
  'add channel',
  'add channel teams',
  'add filter a output',
  'del channel',
  'add label',
  'set limit',
])('so does the output of `netq %s`', async (line) => {
  let output = ''
  const collect = async (text: string | Uint8Array) => {
    output += text
  }
  const io = { out: collect, err: collect, confirm: async () => undefined }
  await runCommandLine(line.split(' '), { NETQ_ROOT: '/nonexistent' }, io)
  expect(output).toContain('netq')
  expect(findOutdatedTerms(output)).toEqual([])
})

describe('the search for outdated terms', () => {
  it.each([
    'To add one: netq config ts add notifier webhook <name>',
    'Run `config ts show limits`.',
    'netq del notifier slack ops',
    'Added integration ops.',
    'Add a Slack notifier',
  ])('finds one in %j', (text) => expect(findOutdatedTerms(text)).toHaveLength(1))

  it.each([
    'netq config ts show server',
    'netq config ts restart notifier',
    'the integration key of a PagerDuty service',
    'the section notifier-integrations',
  ])('accepts %j', (text) => expect(findOutdatedTerms(text)).toEqual([]))
})
