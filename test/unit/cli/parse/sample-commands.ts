import { buildCommands } from '../../../../src/cli/commands/index.ts'
import type { Table, TableQuerySpec } from '../../../../src/tables/core/table.ts'

const show = (usage: string): TableQuerySpec => ({ name: usage, usage, summary: usage, columns: [] })
const table = (name: string, usages: readonly string[]): Table => ({
  name,
  fields: [],
  keys: [],
  shows: usages.map(show),
})

/**
 * Sample tables that use every feature of the usage notation, so that parser tests do not depend on the real
 * ones.
 */
export const commands = buildCommands([
  table('link', [
    'show interfaces [<remote-interface>] [state <state>] [count] [json]',
    'show interfaces type (bond|bridge|swp) [state <state>] [count] [json]',
  ]),
  table('address', ['show ip|ipv6 addresses [<remote-interface>] [<ip>|<ip/prefixlen>] [vrf <vrf>] [json]']),
  table('neighbor', ['show ip neighbors [<remote-interface>] [<ip>] [vrf <vrf>] [<mac>] [count] [json]']),
  table('mac', ['show macs [<mac>] [vlan <1-4096>] [origin] [json]']),
  table('vlan', ['show vlan [<1-4096>] [json]']),
  table('services', ['show services [<name>] [active|monitored|status (ok|error)] [json]']),
])
