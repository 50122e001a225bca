/** Set for the lab's programs inside User-mode Linux. */
export const GUEST_VARIABLE = 'NETQ_LAB_GUEST'
export const IS_IN_GUEST = process.env[GUEST_VARIABLE] !== undefined

/** Multiplies the waits. Programs start far more slowly in the guest, but protocol timers keep their pace. */
export const SLOWDOWN = IS_IN_GUEST ? 3 : 1
