import { isLinkLocal } from '../../base/text/net/ip.ts'
import { compileDeclaration } from '../../protocol/change-gate/declarations.ts'
import {
  addressRequestSchema,
  type DeclaredAddress,
  MAX_DECLARED_ROWS,
} from '../../protocol/change-gate/requests.ts'
import { DECLARED_ADDRESSES_QUERY } from '../../protocol/query/specs.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import { parseJsonWithSchema } from '../../protocol/values/schemas.ts'
import { nameRow } from '../../tables/core/row-names.ts'
import { getTableTitle } from '../../tables/index.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { QueryHandler } from '../core/handler.ts'
import { toLabelLookup } from './scope.ts'

/** Serves `DECLARED_ADDRESSES_QUERY`. */
export const declaredAddressesHandler: QueryHandler = {
  name: DECLARED_ADDRESSES_QUERY,
  async execute({ args }, { store, history }, now) {
    const { expect, at } = parseJsonWithSchema(addressRequestSchema, String(args.request), 'invalid request')
    // The master's clock may be ahead of this server's.
    const reader = at === undefined ? store : history.openAt(at, Math.max(now, at + 1))
    return { json: { addresses: await readDeclaredAddresses(reader, expect) }, warnings: [] }
  },
}

/** Returns the addresses that the patterns name, or whose interfaces they name, up to the limit. */
export async function readDeclaredAddresses(
  store: StoreReader,
  expect: readonly string[],
): Promise<DeclaredAddress[]> {
  const agents = await store.agents()
  const labels = toLabelLookup(agents)
  const addressKind = getTableTitle(addressTable.name)
  const linkKind = getTableTitle(linkTable.name)
  const patterns = expect
    .map((text) => compileDeclaration(text, labels))
    .filter(({ kind }) => kind === addressKind || kind === linkKind)
  const hostnames = agents
    .map(({ hostname }) => hostname)
    .filter((hostname) => patterns.some(({ matchesHost }) => matchesHost?.(hostname) !== false))
  if (hostnames.length === 0) return []
  const [rows = []] = await store.rows([addressTable.name], hostnames)
  const declared = rows.filter(({ hostname, row }) => {
    const subjects = [
      { kind: addressKind, hostname, what: nameRow(addressTable, row) },
      { kind: linkKind, hostname, what: String(row.interface) },
    ]
    return !isLinkLocal(String(row.address)) && patterns.some(({ matches }) => subjects.some(matches))
  })
  return declared
    .slice(0, MAX_DECLARED_ROWS)
    .map(({ hostname, row }) => ({ hostname, address: String(row.address) }))
}
