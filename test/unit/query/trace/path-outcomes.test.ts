import { expect, it } from 'vitest'
import {
  dropReasons,
  pathWarnings,
  untraceableReasons,
} from '../../../../src/network/forwarding/path-outcomes.ts'
import { expectCatalogWording } from '../../../support/catalog-wording.ts'

const CATALOGS = {
  'drop-reasons': dropReasons,
  'unknown-reasons': untraceableReasons,
  'path-warnings': pathWarnings,
}

it.each(Object.entries(CATALOGS))('the %s catalog matches its wording snapshot', (name, catalog) =>
  expectCatalogWording(catalog, `wording/${name}.txt`),
)

it.each([
  ['10.0.0.7', 'ARP'],
  ['fd00::7', 'NDP'],
])('an unresolved neighbor %s is reported in terms of %s', (ip, protocol) => {
  const facts = { hostname: 'leaf01', interface: 'swp1', ip }
  expect(untraceableReasons.format(untraceableReasons.create('no-neighbor', facts))).toContain(protocol)
  expect(pathWarnings.format(pathWarnings.create('not-asked', facts))).toContain(protocol)
})
