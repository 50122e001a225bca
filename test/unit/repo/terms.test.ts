import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../src/cli/commands/index.ts'
import { runCommandLine } from '../../../src/cli/main.ts'
import { findCommandContinuations } from '../../../src/cli/parse/match.ts'
import { tables } from '../../../src/tables/index.ts'
import { listRepoFiles, readRepoFile } from '../../support/markdown.ts'

const commands = buildCommands(tables)

/** Lists the commands that are spelled with `config ts`, but have none. */
function findMisplacedPrefixes(text: string): string[] {
  const found = text.match(/(?<=netq (?:--on \S+ )?|`)config ts (show|add|set|del) [a-z][\w-]*/g) ?? []
  const isCommand = (line: string) =>
    findCommandContinuations(commands, line.split(' ')).matching.some(({ usage }) => usage.startsWith(line))
  return found.filter((line) => !isCommand(line))
}

/** The integration key is PagerDuty's term. `notifier` is right for the daemon, but not for a channel. */
const RETIRED_WORD =
  /(?<=[a-z,.:] )[iI]ntegrations?(?![\w-]| key)|<integration>|\b(?:slack|pagerduty|webhook|email) notifiers?\b|\bnetq (?:add|del) notifier (?:slack|pagerduty|webhook|email|alertmanager|filter)|\bnetq show notifier/gi

const findOutdatedTerms = (text: string) => [
  ...findMisplacedPrefixes(text),
  ...(text.match(RETIRED_WORD) ?? []),
]

const COMMENT = /\/\*[\s\S]*?\*\/|(?<=^|\s)(\/\/|--) .*/g
const STRING = /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`|(?<=>)[^<>{}=;()]+(?=<)/g

function readTextForPeople(file: string): string {
  const text = readRepoFile(file)
  if (file.endsWith('.md')) return text.replace(/\s+/g, ' ')
  return (text.replace(COMMENT, '').match(STRING) ?? []).join('\n')
}

/** These describe the source or other products, or translate their commands. */
const EXEMPT = /^docs\/(development\/|comparison\.md)|\/nvidia-spellings\.ts$|\/netq-compatibility\.md$/

it('messages, the console and the manual use `config ts` only where it belongs, and call a channel a channel', () => {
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
