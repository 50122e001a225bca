import type { Row } from '../../../tables/core/table.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { getNumber, getString } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { createInterfaceVrfLookup, interfaceSource, parseInterfaces } from '../link/interface-source.ts'

export const linuxAddressTable = defineLinuxTable(addressTable, {
  sources: [interfaceSource],
  parse: ([output]) => (output === undefined ? [] : parseAddresses(output)),
})

function parseAddresses(output: string): Row[] {
  const interfaces = parseInterfaces(output)
  const vrf = createInterfaceVrfLookup(interfaces)
  return interfaces.flatMap(({ name, addresses }) =>
    addresses.flatMap((item) => {
      const local = getString(item, 'local')
      // Old iproute2 versions print an empty object for each filtered address.
      if (local === undefined || local === '::1' || local.startsWith('127.')) return []
      const length = getNumber(item, 'prefixlen') ?? (local.includes(':') ? 128 : 32)
      return [{ address: `${local}/${length}`, interface: name, vrf: vrf(name) }]
    }),
  )
}
