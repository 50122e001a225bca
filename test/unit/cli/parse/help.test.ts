import { describe, expect, it } from 'vitest'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { getGrammar, getValueHelp } from '../../../../src/cli/core/command.ts'
import { run } from '../../../../src/cli/main.ts'
import { findCommand } from '../../../../src/cli/parse/match.ts'
import { tables } from '../../../../src/tables/index.ts'
import { VERSION } from '../../../../src/version.ts'

const commands = buildCommands(tables)

async function netq(line: string): Promise<{ status: number; out: string; err: string }> {
  const [said, io] = [{ out: '', err: '' }, { confirm: async () => undefined }]
  const status = await run(
    line.split(' '),
    { NETQ_ROOT: '/nonexistent' },
    {
      ...io,
      out: async (text) => {
        said.out += text
      },
      err: async (text) => {
        said.err += text
      },
    },
  )
  return { status, ...said }
}

it.each(['--version', 'config ts del server yes --version'])(
  '%s says the version, and does no more',
  async (line) => {
    expect(await netq(line)).toEqual({ status: 0, out: `netq ${VERSION}\n`, err: '' })
  },
)

it('help finds a command by its words, or else by what it is for', async () => {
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
])('%s is meant as %s', async (line, meant) => {
  const { status, err } = await netq(line)
  expect(err).toContain(`there is no command \`${line}\`. Did you mean ${meant}?\n  netq `)
  expect(status).toBe(3)
})

describe('-h and --help after half a command', () => {
  it('tell what it may become, with limits and examples, and what may follow', async () => {
    const { status, out } = await netq('config ts add notifier webhook --help')
    expect(status).toBe(0)
    expect(out).toContain(
      'netq config ts add notifier webhook <name> url <url> secret <secret> [severity <severity>] [json]\n',
    )
    expect(out).toContain('<secret>    what the signature is made with: 16 to 1000 characters\n')
    expect(out).toContain('<severity>  INFO, WARNING, ERROR, CRITICAL: it and what is worse')
    expect(out).toContain('    e.g. netq config ts add notifier webhook ')
    expect(out).toMatch(/\nAfter `config ts add notifier webhook` may follow <name>\.\n$/)
  })

  it('name keywords and values', async () => {
    const { out } = await netq('show interfaces -h')
    expect(out).toMatch(
      /\nAfter `show interfaces` may follow around, changes, count, json, physical, state, type or <remote-interface>\.\n$/,
    )
    expect((await netq('leaf01 show interfaces -h')).out).toContain(
      'After `leaf01 show interfaces` may follow',
    )
    expect((await netq('sh interfaces -h')).out).toContain('may follow around')
    expect((await netq('help list -h')).out).toMatch(/`help list` (is complete|.*may follow)/)
  })

  it('name the keys, types and limits of the notifier', async () => {
    const { out } = await netq('config ts add notifier filter --help')
    expect(out).toContain('<key>          hostname, type, severity, ifname, message\n')
    expect(out).toContain('types are Link, BgpSession, Port, Services')
    expect((await netq('config ts add notifier silence -h')).out).toContain('for a year at most')
  })

  it('name the limits, with whom each is for', async () => {
    const { out } = await netq('config ts set limit --help')
    expect(out).toContain('of a host: rows, tables, mebibytes, changes a second; of all: hosts, ')
  })

  it('say what is wrong with words that begin no command', async () => {
    const { status, out, err } = await netq('shwo agents --help')
    expect({ status, out }).toEqual({ status: 3, out: '' })
    expect(err).toContain('there is no command `shwo agents`.')
  })
})

it.each(commands.map((command) => [command.usage, command] as const))(
  '%s: the help says what each value is, and its examples are commands',
  (_usage, command) => {
    for (const name of getGrammar(command).values) expect(getValueHelp(command, name), name).toBeDefined()
    for (const example of command.examples ?? []) {
      const found = findCommand(
        commands,
        example.replace('"$(openssl rand -hex 16)"', 'x').split(' ').slice(1),
      )
      expect('command' in found && found.command).toBe(command)
    }
  },
)
