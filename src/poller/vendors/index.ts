import { eosVendor } from './eos/eos.ts'
import { junosVendor } from './junos/junos.ts'

/** The vendors, by the name of their driver. */
export const VENDORS = { eos: eosVendor, junos: junosVendor }
