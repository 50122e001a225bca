import type { Paths } from '../../platform/paths.ts'
import { isOfOthers } from './config-hash.ts'
import { redisMark } from './redis-conf.ts'
import { sentinelMark } from './sentinel-conf.ts'

/** What runs here may have been started by another version of this software, with other settings. */
export function outdatedIn({ redisConfig, sentinelConfig }: Paths): ('redis' | 'sentinel')[] {
  return [
    ...(isOfOthers(redisConfig, redisMark) ? (['redis'] as const) : []),
    ...(isOfOthers(sentinelConfig, sentinelMark) ? (['sentinel'] as const) : []),
  ]
}
