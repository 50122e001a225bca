import { describe, expect, it } from 'vitest'
import { VERSION } from '../../../../src/base/version.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { getCommandGrammar, getValueHelp } from '../../../../src/cli/core/command.ts'
import { runCommandLine } from '../../../../src/cli/main.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { tables } from '../../../../src/tables/index.ts'

const commands = buildCommands(tables)

async function netq(line: string): Promise<{ status: number; out: string; err: string }> {
  const output = { out: '', err: '' }
  const io = { confirm: async () => undefined }
  const status = await runCommandLine(
    line.split(' '),
    { NETQ_ROOT: '/nonexistent' },
    {
      ...io,
      out: async (text) => {
        output.out += text
      },
      err: async (text) => {
        output.err += text
      },
    },
  )
  return { status, ...output }
}

it.each(['--version', 'config ts del server yes --version'])(
  '%s prints the version and does nothing else',
  async (line) => {
    expect(await netq(line)).toEqual({ status: 0, out: `netq ${VERSION}\n`, err: '' })
  },
)

it('help searches the usage lines first, then the descriptions', async () => {
  expect((await netq('help check mtu')).out).toMatch(/^netq \[<hostname>\] check mtu/)
  expect((await netq('help spanning')).out).toMatch(/^netq \[<hostname>\] show stp topology/)
  expect(await netq('help teleport')).toMatchObject({ status: 1, out: '' })
})

it.each([
  ['show routes', '`show ip routes` or `show ipv6 routes`'],
  ['leaf01 show routes', '`leaf01 show ip routes` or `leaf01 show ipv6 routes`'],
  ['show history', '`config ts show history`'],
  ['restart agent', '`config restart agent`'],
  ['SHOW INTERFACES', '`show interfaces`'],
])('%s suggests %s', async (line, suggestion) => {
  const { status, err } = await netq(line)
  expect(err).toContain(`unknown command \`${line}\`. Did you mean ${suggestion}?\n  netq `)
  expect(status).toBe(3)
})

describe('-h and --help after a partial command', () => {
  it('show the usage, values, examples and next words', async () => {
    const { status, out } = await netq('add channel webhook --help')
    expect(status).toBe(0)
    expect(out).toContain(
      'netq add channel webhook <name> url <url> secret <secret> [severity <severity>] [corrections] [ca <file>] [json]\n',
    )
    expect(out).toContain('<secret>    signing secret, 16 to 1000 characters\n')
    expect(out).toContain('<severity>  INFO, WARNING, ERROR, CRITICAL: minimum severity')
    expect(out).toContain('    e.g. netq add channel webhook ')
    expect(out).toMatch(/\n`add channel webhook` can be followed by <name>\.\n$/)
  })

  it('list the keywords and values that may follow', async () => {
    const { out } = await netq('show interfaces -h')
    expect(out).toMatch(
      /\n`show interfaces` can be followed by around, changes, count, json, physical, state, type or <remote-interface>\.\n$/,
    )
    expect((await netq('leaf01 show interfaces -h')).out).toContain(
      '`leaf01 show interfaces` can be followed by',
    )
    expect((await netq('sh interfaces -h')).out).toContain('can be followed by around')
    expect((await netq('help list -h')).out).toMatch(
      /`help list` (takes no further arguments|can be followed by)/,
    )
  })

  it('list the keys, event types and limits of the notifier', async () => {
    const { out } = await netq('add filter --help')
    expect(out).toContain('<key>      hostname, type, severity, ifname, message\n')
    expect(out).toContain('types are Link, BgpSession, Port, Services')
    expect((await netq('add notifier silence -h')).out).toContain('for up to one year')
  })

  it('list the limits with their scope', async () => {
    const { out } = await netq('set limit --help')
    expect(out).toContain('per host: rows, tables, mebibytes, changes a second; cluster-wide: hosts, ')
  })

  it('report a usage error for words that start no command', async () => {
    const { status, out, err } = await netq('shwo agents --help')
    expect({ status, out }).toEqual({ status: 3, out: '' })
    expect(err).toContain('unknown command `shwo agents`.')
  })
})

it.each(commands.map((command) => [command.usage, command] as const))(
  '%s: every value is documented, and every example parses',
  (_usage, command) => {
    for (const name of getCommandGrammar(command).values)
      expect(getValueHelp(command, name), name).toBeDefined()
    for (const example of command.examples ?? []) {
      const found = findCommand(
        commands,
        example.replace('"$(openssl rand -hex 16)"', 'x').split(' ').slice(1),
      )
      expect('command' in found && found.command).toBe(command)
    }
  },
)
