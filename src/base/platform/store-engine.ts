import { findExecutable } from './native/spawn.ts'

/**
 * Returns the name of one of the store engine's programs. Debian's Valkey has no redis-* names, and is used
 * only without Redis. All programs follow the server, because a checker rejects the other engine's files.
 * The systemd units make the same choice in packaging/netq-ts/store-engine.
 */
export function findEngineProgram(
  program: 'server' | 'check-aof' | 'check-rdb',
  env: NodeJS.ProcessEnv = process.env,
): string {
  const isValkey = !findExecutable('redis-server', env) && findExecutable('valkey-server', env)
  return `${isValkey ? 'valkey' : 'redis'}-${program}`
}
