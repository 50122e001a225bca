import type { StoredRow } from '../../tables/core/table.ts'

const INTERNAL_UNIT = /^(bme\d\.\d+|jsrv\.\d+|em\d\.3276[78]|lo0\.1638[45])$/
/** On some models these are management ports, so only the address tells. */
const AMBIGUOUS_UNIT = /^(em\d|fxp[12])\.0$/
const FACTORY_ADDRESS = /^(128\.0\.0\.\d+\/2|10\.0\.0\.\d\/8|169\.254\.0\.2\/24|fec0::a:0:0:\d\/\d+)$/

/** True for an address that joins the cards of a Junos device. No cable reaches it. */
export const isInternalAddress = ({ row }: StoredRow): boolean =>
  INTERNAL_UNIT.test(String(row.interface)) ||
  (AMBIGUOUS_UNIT.test(String(row.interface)) && FACTORY_ADDRESS.test(String(row.address)))
