import type { Paths } from '../../platform/paths.ts'
import { hasConfigDrift } from './config-hash.ts'
import { REDIS_CONFIG_HASH } from './redis-conf.ts'
import { SENTINEL_CONFIG_HASH } from './sentinel-conf.ts'

/** What runs here may have been started by another version of this software, with other settings. */
export function findOutdatedServices({ redisConfig, sentinelConfig }: Paths): ('redis' | 'sentinel')[] {
  return [
    ...(hasConfigDrift(redisConfig, REDIS_CONFIG_HASH) ? (['redis'] as const) : []),
    ...(hasConfigDrift(sentinelConfig, SENTINEL_CONFIG_HASH) ? (['sentinel'] as const) : []),
  ]
}
