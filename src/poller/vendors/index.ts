import { eosVendor } from './eos/eos.ts'

/** The vendors, by the name of their driver. */
export const VENDORS = { eos: eosVendor }
