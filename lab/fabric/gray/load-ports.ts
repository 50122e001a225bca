/** Each server discards what it receives on this port at once. */
export const FAST_PORT = 5201
/** It reads this one slowly. */
export const SLOW_PORT = 5202
