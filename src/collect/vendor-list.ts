import { eosVendor } from './eos/eos.ts'
import { junosVendor } from './junos/junos.ts'
import { nxosVendor } from './nxos/nxos.ts'

/** The vendors, by the name of their driver. */
export const VENDORS = { eos: eosVendor, nxos: nxosVendor, junos: junosVendor }
