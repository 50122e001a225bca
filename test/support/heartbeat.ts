import { PROTOCOL_VERSION } from '../../src/protocol/core/version.ts'

/** Returns the `info` argument of netq_beat with these fields, for a fake agent of this release. */
export const encodeHeartbeat = (info: object = {}): string =>
  JSON.stringify({ protocol: PROTOCOL_VERSION, ...info })
