/**
 * The fields of INFO that netq reads. Redis 7, Redis 8 and Valkey do not report the same set, so a test
 * checks this list against each of them.
 */
export const INFO_FIELDS = [
  ...['role', 'master_replid', 'master_repl_offset', 'slave_repl_offset', 'master_host', 'master_port'],
  ...['master_link_status', 'master_last_io_seconds_ago', 'master_link_down_since_seconds'],
  ...['master_sync_in_progress', 'master_sync_total_bytes', 'master_sync_read_bytes'],
  ...['loading', 'aof_current_size', 'aof_buffer_length', 'aof_last_write_status', 'rdb_last_bgsave_status'],
  ...['master_replid2', 'second_repl_offset', 'aof_enabled'],
  ...['aof_rewrite_in_progress', 'aof_rewrite_scheduled'],
  ...['aof_last_bgrewrite_status', 'total_net_repl_input_bytes', 'run_id'],
  ...['used_memory', 'maxmemory', 'mem_not_counted_for_evict', 'mem_clients_normal', 'mem_aof_buffer'],
  ...['mem_total_replication_buffers', 'connected_clients', 'maxclients', 'rejected_connections'],
  ...['evicted_clients', 'total_net_input_bytes', 'sentinel_tilt', 'redis_version'],
] as const

type InfoField = (typeof INFO_FIELDS)[number]

/** A reply to INFO, from Redis or Sentinel. Fields are found on demand, since a poll reads few of them. */
export class RedisInfo {
  private readonly reply: string

  constructor(reply: unknown) {
    this.reply = `\n${reply}\n`
  }

  text(name: InfoField): string | undefined {
    return this.find(name)
  }

  /** Returns 0 for an absent field: several appear only in one role or state. */
  number(name: InfoField): number {
    return Number(this.find(name) ?? 0)
  }

  /** Throws for an absent field. For decisions where a silent 0 could lose data. */
  requireNumber(name: InfoField): number {
    const text = this.find(name) ?? ''
    if (!/^-?\d+$/.test(text)) throw new Error(`Redis does not report ${name} in INFO`)
    return Number(text)
  }

  /** Mirrors Redis's check before each command (getMaxmemoryState), which excludes replica buffers. */
  isMemoryFull(): boolean {
    const maxBytes = this.number('maxmemory')
    return maxBytes > 0 && this.number('used_memory') - this.number('mem_not_counted_for_evict') > maxBytes
  }

  /** Valkey reports a fixed `redis_version` for old clients, and its real version under its own name. */
  identifyEngine(): { name: string; version: string } {
    const name = this.find('server_name') ?? 'redis'
    return { name, version: this.find(`${name}_version`) ?? this.text('redis_version') ?? '' }
  }

  /** Parses the lines `slave0:ip=10.0.0.6,port=6379,state=online,offset=14,lag=0` of a master. */
  listOnlineReplicas(): { ip: string; lag: number; offset: number }[] {
    return [...this.reply.matchAll(/^slave\d+:(.*)/gm)].flatMap(([, value = '']) => {
      const replica = new Map(value.split(',').map((pair) => pair.split('=') as [string, string]))
      if (replica.get('state') !== 'online') return []
      return {
        ip: replica.get('ip') ?? '',
        lag: Number(replica.get('lag')),
        offset: Number(replica.get('offset')),
      }
    })
  }

  private find(name: string): string | undefined {
    const line = this.reply.indexOf(`\n${name}:`)
    if (line < 0) return undefined
    const start = line + name.length + 2
    return this.reply.slice(start, this.reply.indexOf('\n', start)).replace(/\r$/, '')
  }
}
