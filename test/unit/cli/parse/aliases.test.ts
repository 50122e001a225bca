import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { getCommandGrammar } from '../../../../src/cli/core/command.ts'
import { runCommandLine } from '../../../../src/cli/main.ts'
import { spellWithAliases } from '../../../../src/cli/parse/aliases.ts'
import { findCommand, listNextKeywords } from '../../../../src/cli/parse/match.ts'
import { toObjectForm } from '../../../../src/cli/parse/object-forms.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)
const parse = (line: string) => findCommand(commands, line.split(' '))

function toRequest(line: string): unknown {
  const found = parse(line)
  if ('problem' in found) throw new Error(found.problem)
  return 'request' in found.command ? found.command.request(found.args) : found.args
}

async function runCli(line: string): Promise<string> {
  let output = ''
  const collect = async (text: string | Uint8Array) => {
    output += text
  }
  const io = { out: collect, err: collect, confirm: async () => undefined }
  await runCommandLine(line.split(' '), { NETQ_ROOT: '/nonexistent' }, io)
  return output
}

const RENAMED = [
  ['leaf01 show storage', 'leaf01 show past', { body: { question: 'past', hostname: 'leaf01' } }],
  ['check custom json', 'check own json', { body: { question: 'check-own' } }],
  ['config ts add snapshot a', 'config ts add moment a', { path: '/v1/moments/add', body: { name: 'a' } }],
  ['config ts show snapshot', 'config ts show moment', { path: '/v1/moments/show' }],
  ['config ts del snapshot a', 'config ts del moment a', { path: '/v1/moments/delete' }],
  ['config ts set enrollment token', 'config ts set enrolment token', { body: { choice: 'token' } }],
  ['config ts show enrollment', 'config ts show enrolment', { path: '/v1/enrolment/show' }],
  ['config ts add enrollment-token a', 'config ts add enrolment-token a', { body: { name: 'a' } }],
  ['config ts del enrollment-token a', 'config ts del enrolment-token a', { body: { name: 'a' } }],
  [
    'config ts set limit history-days 7 route',
    'config ts set limit past-days 7 route',
    { body: { name: 'past-days', amount: 7, table: 'route' } },
  ],
  [
    'config ts set limit history-gigabytes default',
    'config ts set limit past-gigabytes default',
    { body: { name: 'past-gigabytes' } },
  ],
  [
    'config ts add validation a type custom every 5m',
    'config ts add validation a type own every 5m',
    { body: { check: 'own' } },
  ],
  ['example history', 'example past', { history: true }],
] as const

it.each(RENAMED)('`%s` and `%s` send the same, unchanged request', (current, earlier, request) => {
  expect(toRequest(current)).toMatchObject(request)
  expect(toRequest(earlier)).toEqual(toRequest(current))
})

it('a value that equals an alias is not rewritten', () => {
  expect(toRequest('config ts add snapshot moment')).toMatchObject({ body: { name: 'moment' } })
  expect(toRequest('config ts add moment snapshot')).toMatchObject({ body: { name: 'snapshot' } })
  expect(toRequest('past show storage')).toMatchObject({ body: { hostname: 'past' } })
})

describe('abbreviations', () => {
  it.each([
    ['sh st top', 'show stp topology'],
    ['sh p', 'show storage'],
    ['sh sto', 'show storage'],
    ['check cu', 'check custom'],
    ['check ow', 'check custom'],
    ['conf ts sh mo', 'config ts show snapshot'],
    ['conf ts sh sn', 'config ts show snapshot'],
    ['conf ts sh en', 'config ts show enrollment'],
    ['conf ts add enrol a', 'config ts add enrollment-token a'],
    ['conf ts set limit h 5', 'config ts set limit hosts 5'],
    ['conf ts set limit past-d 5', 'config ts set limit history-days 5'],
    ['conf ts set limit history-d 5', 'config ts set limit history-days 5'],
    ['example h', 'example ha-setup'],
  ])('`%s` means `%s`', (short, full) => {
    expect(parse(short)).toEqual(parse(full))
    expect(parse(short)).toHaveProperty('command')
  })

  it('keep their meaning wherever a new keyword was added', () => {
    // The command list as it was before the keywords were renamed.
    const released = spellWithAliases(commands).map(({ aliases: _, ...command }) => command)
    const positions = [
      ...['show', 'check', 'example', 'config ts show'].map((prefix) => [prefix, '']),
      ...['config ts add', 'config ts del'].map((prefix) => [prefix, ' a']),
      ['show', ' topology'],
      ['config ts set', ' open'],
      ['config ts set limit', ' 5'],
    ]
    let accepted = 0
    for (const [prefix, suffix] of positions) {
      // A new keyword can only collide with an abbreviation that starts with the same letter.
      const keywords = listNextKeywords(released, prefix.split(' ')).filter((word) => /^[cehs]/.test(word))
      const abbreviations = keywords.flatMap((word) => [1, 2, 3, 5].map((length) => word.slice(0, length)))
      for (const abbreviation of new Set(abbreviations)) {
        const line = `${prefix} ${abbreviation}${suffix}`
        const before = findCommand(released, line.split(' '))
        if ('problem' in before) continue
        accepted += 1
        expect(parse(line), line).toMatchObject({
          command: { summary: before.command.summary },
          args: before.args,
        })
      }
    }
    expect(accepted).toBeGreaterThan(50)
  })
})

describe('help and completion', () => {
  it('`help list` shows each earlier spelling right after the current one', async () => {
    const lines = (await runCli('help list')).split('\n')
    for (const [index, command] of commands.entries()) {
      if (!command.aliases) continue
      const next = lines[lines.indexOf(`netq ${command.usage}`) + 1]
      const { usage } = spellWithAliases(commands)[index]
      expect(next).toBe(`netq ${toObjectForm(usage)}`)
      expect(lines).toContain(`netq ${usage}`)
    }
    expect(lines).toContain('netq [<hostname>] show past [json]')
  })

  it.each(['help moment show', 'config ts show moment --help', 'config ts show snapshot --help'])(
    '`%s` shows the current spelling, and names the alias',
    async (line) => {
      const output = await runCli(line)
      expect(output).toMatch(/^netq show snapshot \[json\]\n/)
      expect(output).toContain('moment is an alias for snapshot')
    },
  )

  it('completion offers only the current spelling, but continues after an alias', () => {
    const keywords = listNextKeywords(commands, ['config', 'ts', 'show'])
    expect(keywords).toEqual(expect.arrayContaining(['snapshot', 'enrollment']))
    expect(keywords).not.toContain('moment')
    expect(listNextKeywords(commands, ['config', 'ts', 'set', 'enrolment'])).toEqual([
      'approve',
      'open',
      'token',
    ])
  })

  it('a usage error after an alias is about the rest of the line', () => {
    expect(parse('config ts add moment')).toMatchObject({
      problem: '`config ts add moment` is incomplete: expected <name>.',
    })
  })
})

it('every alias stands for a keyword of its command', () => {
  for (const command of commands) {
    const { keywords, prefixes } = getCommandGrammar(command)
    for (const word of Object.values(command.aliases ?? {}))
      expect([...keywords, ...prefixes.flatMap((prefix) => prefix.split(' '))]).toContain(word)
  }
})

it.each(['show node', 'show nodes', 'leaf01 show nodes json', 'list nodes'])(
  '%s lists the agents, as in release 0.4.0',
  (line) => expect(toRequest(line)).toMatchObject({ body: { question: 'agents' } }),
)
